/* SPDX-License-Identifier: Apache-2.0 */
/* Runs fuzz_cluster_state.c with the scripts that its mutator makes of the seeds FIRST to LAST.
 * Each script is printed first, so the last one of a failed run is the file for the corpus. */
#include "../fuzz.h"

#include <stdio.h>
#include <stdlib.h>

enum { MUTATIONS = 6, SCRIPT_MAX = 16384 };

int main(int argc, char **argv)
{
    static uint8_t script[SCRIPT_MAX];

    if (argc != 3) {
        fprintf(stderr, "usage: cluster_state_seeds FIRST LAST\n");
        return 2;
    }
    for (unsigned long seed = strtoul(argv[1], NULL, 10); seed <= strtoul(argv[2], NULL, 10);
         seed++) {
        size_t len = (size_t)snprintf((char *)script, sizeof(script), "from %s\n",
                                      seed % 2 ? "healthy" : "damaged");

        for (unsigned i = 0; i < MUTATIONS; i++)
            len = LLVMFuzzerCustomMutator(script, len, sizeof(script),
                                          (unsigned)seed * MUTATIONS + i);
        printf("--- seed %lu\n%.*s", seed, (int)len, (const char *)script);
        fflush(stdout);
        (void)LLVMFuzzerTestOneInput(script, len); /* always 0 */
    }
    return 0;
}
