/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb controller`: assigns addresses to Services, in place of MetalLB's controller. */
#pragma once

int controller_main(int argc, char **argv);
