#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the packages of Debian 12 or 13 that a command needs. It starts no service, and leaves none enabled.
# Usage: deploy/install-deps.sh [SET...]   (default: build; the sets are listed in packages_of below)
# GCC and CMake are not among them: it refuses to begin with versions that are too old (deploy/toolchain.sh).
# With KEMBAR_OWN_PACKAGES=1 it installs nothing: you have installed their counterparts on another system.
set -euo pipefail

system=$(. /etc/os-release 2>/dev/null && echo "${ID:-} ${VERSION_ID:-}") || system="this system"
case $system in
  "debian 12") postgres=-15 ;;
  "debian 13") postgres=-17 ;;
  *) postgres="" ;;
esac

packages_of() {  # sets...
  local name
  for name in "$@"; do
    case $name in
      build)
        echo build-essential ninja-build pkg-config ccache mold python3 \
          libgrpc++-dev protobuf-compiler protobuf-compiler-grpc libprotobuf-dev libabsl-dev \
          librocksdb-dev libssl-dev libzstd-dev libspdlog-dev libfmt-dev libcli11-dev \
          libtomlplusplus-dev nlohmann-json3-dev prometheus-cpp-dev libsystemd-dev \
          libzip-dev libexpat1-dev libcurl4-openssl-dev libmicrohttpd-dev libmd4c-dev libmd4c-html0-dev \
          libunistring-dev libgoogle-perftools-dev libpq-dev "postgresql-client$postgres" libgtest-dev libgmock-dev
        [ "$(uname -m)" != x86_64 ] || echo libipsec-mb-dev ;;
      # deploy/quickstart.sh. clang is the compiler of the unoptimised builds.
      clang) packages_of build; echo clang-22 ;;
      server) echo "postgresql$postgres" ;;
      quickstart) packages_of clang server ;;
      # deploy/package.sh, for each kind of installer and for all of them.
      package-debian) packages_of build; echo debhelper help2man patchelf ;;
      package-tar | package-deb) packages_of build; echo help2man openssl patchelf ;;
      package-rpm) packages_of package-tar; echo rpm ;;
      package) packages_of package-debian package-rpm ;;
      publish) echo gh ;;  # .ci/release
      # tests/run.sh, for the short list and for what each further part of the tests adds.
      test-short) packages_of quickstart; echo gettext iproute2 openssl ;;
      test-first)
        packages_of test-short package-debian
        echo git curl faketime strace e2fsprogs xfsprogs pgbouncer prometheus chromium qemu-user debootstrap \
          systemd-container libcap2-bin openssh-client python3-grpcio python3-grpc-tools python3-protobuf \
          python3-xlsxwriter gpg gpg-agent poppler-utils ;;
      test-long)
        packages_of test-first package
        echo bindfs vde-wirefilter rsync restic golang-go golang-golang-x-mod-dev time busybox-static buildah ;;
      old-releases) echo cmake clang ;;  # tests/formats/releases.py
      lint-scripts) echo git flake8 mypy shellcheck ;;
      lint-cpp) packages_of clang; echo git clang-format-22 clang-tidy-22 libclang-rt-22-dev ;;
      sanitizers) packages_of clang; echo git libclang-rt-22-dev llvm-22 ;;  # also for fuzzing and coverage
      test) packages_of test-long old-releases lint-scripts lint-cpp sanitizers ;;
      # The systems that kembar-bench compares Kembar with.
      compare) packages_of test-long; echo etcd-server redis-server ;;
      *) echo "error: there is no set of packages '$name' (hint: see the list in $0)" >&2; exit 2 ;;
    esac
  done
}

installed_packages() { dpkg-query -W -f='${Status} ${Package}\n' | sed -n 's/.* ok installed //p' | sort -u; }

wanted=$(packages_of "${@:-build}" | tr ' ' '\n' | sort -u)
if grep -qx build-essential <<<"$wanted"; then "$(dirname "${BASH_SOURCE[0]}")/toolchain.sh" check g++ cmake; fi
[ -z "${KEMBAR_OWN_PACKAGES:-}" ] || exit 0
installed_before=$(installed_packages 2>/dev/null) || installed_before=""  # other systems have no dpkg
mapfile -t missing < <(comm -23 - <(echo "$installed_before") <<<"$wanted")
[ ${#missing[@]} -eq 0 ] && exit 0
if [ -z "$postgres" ]; then
  echo "error: this script knows Debian 12 and 13, and not $system. By Debian's names, Kembar needs: ${missing[*]}" \
    "(hint: install their counterparts, and type the command again with KEMBAR_OWN_PACKAGES=1 before it)" >&2
  exit 1
fi

sudo=()
if [ "$(id -u)" -ne 0 ]; then
  command -v sudo >/dev/null || { echo "error: missing packages: ${missing[*]} (hint: run as root)" >&2; exit 1; }
  sudo=(sudo)
fi

# Debian enables the services of a new package. Those of the packages that were here before stay as they are.
disable_new_services() {
  local unit
  command -v systemctl >/dev/null || return 0
  installed_packages | comm -23 - <(echo "$installed_before") | xargs -r dpkg-query -L |
    sed -nE 's,^(/usr)?/lib/systemd/system/([^/@]+\.(service|socket|timer|path|target))$,\2,p' | while read -r unit; do
    [ "$(systemctl is-enabled "$unit" 2>/dev/null)" = enabled ] || continue
    "${sudo[@]}" systemctl --quiet disable "$unit"
    echo "$unit is not enabled, because Kembar's commands do not need it (to use it: systemctl enable $unit)" >&2
  done
}

temporary_files=()
add_temporary_file() {  # mode, path; the content is its input
  temporary_files+=("$2")
  "${sudo[@]}" install -D -m "$1" /dev/stdin "$2"
}
trap '"${sudo[@]}" rm -f "${temporary_files[@]}"; disable_new_services' EXIT

# Debian would create a cluster for the new server. The quickstart and the tests create their own.
if [[ " ${missing[*]} " == *" postgresql$postgres "* ]]; then
  add_temporary_file 644 /etc/postgresql-common/createcluster.d/kembar-install.conf <<<"create_main_cluster = false"
fi

# A package asks this program before it starts a service, and 101 forbids that. The variable limits the ban to this
# installation, even if kill -9 leaves the file behind. An administrator's own policy stays in force.
policy=/usr/sbin/policy-rc.d
if [[ ! -e $policy && ! -L $policy ]] || grep -qs KEMBAR_START_NO_SERVICE "$policy"; then
  add_temporary_file 755 "$policy" <<'SCRIPT'
#!/bin/sh
[ -z "$KEMBAR_START_NO_SERVICE" ] || exit 101
SCRIPT
fi

echo "installing: ${missing[*]}" >&2
"${sudo[@]}" apt-get update -qq >&2
# apt reports to descriptor 3 how far it is. The rest of its output is shown only after an error.
progress() {
  local kind percent last=""
  while IFS=: read -r kind _ percent _; do
    case $kind in dlstatus) kind=downloading ;; pmstatus) kind=installing ;; *) continue ;; esac
    percent=$((${percent%%[.,]*} / 25 * 25))
    [ "$last" = "$kind $percent" ] || echo "$kind: $percent % done" >&2
    last="$kind $percent"
  done
}
if ! output=$("${sudo[@]}" env DEBIAN_FRONTEND=noninteractive KEMBAR_START_NO_SERVICE=1 sh -c \
  'apt-get install -y -qq --no-install-recommends -o APT::Status-Fd=3 "$@" 3>&1 >&2' apt "${missing[@]}" \
  2>&1 > >(progress 2>&4)); then
  tail -n 30 <<<"$output" >&2
  exit 1
fi 4>&2
