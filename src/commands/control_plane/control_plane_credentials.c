/* SPDX-License-Identifier: Apache-2.0 */
/* The client certificate of the probe: that of --probe-credentials, or else the kubelet's, in
 * distributions whose API servers refuse anonymous clients. Every user may read /readyz. */
#include "control_plane/control_plane.h"

#include "base/mem.h"
#include "model/readiness.h"

#include <string.h>

/* k3s and RKE2, below their data folder. */
#define RANCHER_PODS "/agent/pod-manifests"
#define RANCHER_CREDENTIALS "/agent/kubelet.kubeconfig"
#define K0S_CREDENTIALS "/var/lib/k0s/kubelet/pki/kubelet-client-current.pem"
#define TALOS_CREDENTIALS "/var/lib/kubelet/pki/kubelet-client-current.pem"

static bool is_https(const struct control_plane *c)
{
    return c->probe == NULL || strncmp(c->probe, "https:", strlen("https:")) == 0;
}

const char *control_plane_credentials(const struct control_plane *c)
{
    const char *known = c->pods != NULL ? strstr(c->pods, RANCHER_PODS) : NULL;

    if (c->credentials != NULL || !is_https(c))
        return c->credentials;
    if (known != NULL && str_eq(known, RANCHER_PODS) && strchr(c->pods, ',') == NULL)
        return arena_printf(c->words, "%.*s" RANCHER_CREDENTIALS, (int)(known - c->pods), c->pods);
    if (c->pods != NULL && strstr(c->pods, "/k0s/") != NULL)
        return K0S_CREDENTIALS;
    return c->is_talos ? TALOS_CREDENTIALS : NULL;
}

static const char *folder_of(const struct control_plane *c, const char *paths)
{
    const char *slash = str_find_last(paths, '/', strcspn(paths, ","));

    return arena_strndup(c->words, paths, (size_t)(slash - paths));
}

const char *control_plane_credentials_folder(const struct control_plane *c, size_t index)
{
    const char *paths = control_plane_credentials(c);
    const char *comma = paths != NULL ? strchr(paths, ',') : NULL;

    if (paths != NULL && index == 0)
        return folder_of(c, paths);
    if (comma != NULL && index == 1 && !str_eq(folder_of(c, paths), folder_of(c, comma + 1)))
        return folder_of(c, comma + 1);
    return NULL;
}

void control_plane_check_credentials(const struct control_plane *c, struct fault_list *faults)
{
    if (c->credentials == NULL)
        return;
    if (!readiness_is_credentials(c->credentials) || !control_plane_is_plain(c->credentials) ||
        str_eq(control_plane_credentials_folder(c, 0), "") ||
        str_eq(control_plane_credentials_folder(c, 1), ""))
        fault_add(faults, NULL,
                  "--probe-credentials must be the absolute path of a kubeconfig or of a PEM file "
                  "in a folder, without blanks, or two such paths: CERTIFICATE,KEY");
    if (!is_https(c))
        fault_add(faults, NULL, "--probe-credentials needs a --probe with https");
}
