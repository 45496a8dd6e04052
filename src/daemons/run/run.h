/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The role without a cluster: a folder of Kubernetes YAML is the only state. `run` announces what
 * the folder says for one node, `pin` writes the allocated addresses into the folder.
 *
 * Each takes the arguments after the program's name, argv[0] being the sub-command, and returns the
 * exit status: 0; 1 when it failed or the folder has faults; 2 when the command line or the input
 * cannot be read.
 */
#pragma once

int run_main(int argc, char **argv);
int pin_main(int argc, char **argv);
