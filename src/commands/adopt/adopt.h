/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of this module. Each gets its own name in argv[0] and returns the exit status. */
#pragma once

int adopt_main(int argc, char **argv);          /* writes to the cluster with --apply and --undo */
int configmaptocrs_main(int argc, char **argv); /* writes a file */
