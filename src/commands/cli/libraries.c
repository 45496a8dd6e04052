/* SPDX-License-Identifier: Apache-2.0 */
/* The libraries of the builds that can ask a cluster. */
#include "base/macro.h"
#include "cli/edition.h"

#include <event2/event.h>
#include <jansson.h>
#include <nghttp2/nghttp2.h>
#include <openssl/crypto.h>
#include <string.h>
#include <yaml.h>
#include <zlib.h>

/* Versions are read at run time, because the libraries may be linked dynamically. libmnl has no
 * function for it. */
size_t edition_libraries(struct edition_library ret[EDITION_LIBRARIES_MAX])
{
    const struct edition_library all[EDITION_LIBRARIES_MAX] = {
        {"jansson", jansson_version_str()},
        {"libevent", event_get_version()},
        {"libyaml", yaml_get_version_string()},
        {"nghttp2", nghttp2_version(0)->version_str},
        {"openssl", OpenSSL_version(OPENSSL_VERSION_STRING)},
        {"zlib", zlibVersion()},
    };

    memcpy(ret, all, sizeof(all));
    return ARRAY_SIZE(all);
}
