# SPDX-License-Identifier: Apache-2.0
#
# Entry points. The work is done by meson and by the scripts in tools/, which can also be run directly.

.PHONY: help deps build demo image deb check test fuzz soak bench clean
.DEFAULT_GOAL := help
.NOTPARALLEL:

help:
	@echo 'make deps    install the Debian packages (as root; otherwise says which)'
	@echo 'make build   build/src/steellb'
	@echo 'make demo    see it work in network namespaces (root)'
	@echo 'make image   the container image, in build/image; ARCH=arm64 for the other one'
	@echo 'make deb     the Debian package, in build/deb'
	@echo 'make check   quick tests without root: unit tests, plan cases, command line, style'
	@echo 'make test    everything: both compilers, sanitizers, network namespaces (root), fuzzing'
	@echo 'make fuzz    each fuzz target for FUZZ_SECONDS (10)'
	@echo 'make soak    the simulation for SOAK_SECONDS (60) or SOAK_COUNT histories; SOAK_JOBS, SOAK_SEED'
	@echo 'make bench   measure'
	@echo 'make clean   remove all build folders'
	@echo 'NO_BUILD=1 uses what is built.'

deps:
	@tools/deps

build:
ifndef NO_BUILD
	@tools/build release
endif

demo:
	@tools/deps build demo
	@$(MAKE) --no-print-directory build
	@demo/run

image: ARCH = amd64
image:
	@tools/deps build image $(filter arm64,$(ARCH))
ifndef NO_BUILD
	@tools/build $(if $(filter arm64,$(ARCH)),arm64,release) src/steellb
endif
	@tools/image $(ARCH)

deb:
	@tools/deps build image
	@$(MAKE) --no-print-directory build
	@tools/deb

check: build
	@tools/run-tests check

test: deps build
	@tools/run-tests test

fuzz:
ifndef NO_BUILD
	@tools/build fuzz
endif
	@tools/fuzz

soak:
ifndef NO_BUILD
	@tools/build release tests/sim/sim
endif
	@build/tests/sim/sim --seed $(or $(SOAK_SEED),1) --jobs $(or $(SOAK_JOBS),1) \
		--count $(or $(SOAK_COUNT),0) --seconds $(or $(SOAK_SECONDS),$(if $(SOAK_COUNT),0,60))

bench: build
	@bench/run

clean:
	@rm -rf build build-*
