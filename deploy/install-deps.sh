#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the packages of Debian 12 or 13 that are needed to build, run and test Kembar.
# Usage: deploy/install-deps.sh [build|clang|server|quickstart|package|test|compare]
#   clang: also the compiler of the unoptimised builds; server: only PostgreSQL; quickstart: these two;
#   package: also what deploy/package.sh needs; test: also what only the tests need;
#   compare: also the systems that kembar-bench compares Kembar with
# With KEMBAR_OWN_PACKAGES=1 it does nothing: you have installed their counterparts on another system.
set -euo pipefail
[ -z "${KEMBAR_OWN_PACKAGES:-}" ] || exit 0

system=$(. /etc/os-release 2>/dev/null && echo "${ID:-} ${VERSION_ID:-}") || system="this system"
case $system in
  "debian 12") postgres=-15 ;;
  "debian 13") postgres=-17 ;;
  *) postgres="" ;;
esac

build_packages=(
  build-essential cmake ninja-build pkg-config ccache mold python3
  libgrpc++-dev protobuf-compiler protobuf-compiler-grpc libprotobuf-dev libabsl-dev
  librocksdb-dev libssl-dev libzstd-dev libspdlog-dev libfmt-dev libcli11-dev
  libtomlplusplus-dev nlohmann-json3-dev prometheus-cpp-dev libsystemd-dev
  libzip-dev libexpat1-dev libcurl4-openssl-dev libmicrohttpd-dev libmd4c-dev libmd4c-html0-dev
  libgoogle-perftools-dev libpq-dev "postgresql-client$postgres" libgtest-dev libgmock-dev
)
[ "$(uname -m)" != x86_64 ] || build_packages+=(libipsec-mb-dev)
package_packages=(debhelper help2man openssl patchelf rpm)
test_packages=("${package_packages[@]}" clang clang-format clang-tidy libclang-rt-dev libclang-dev llvm-dev
  iproute2 curl faketime bindfs haproxy "postgresql$postgres"
  llvm vde-wirefilter rsync restic pgbouncer qemu-user xfsprogs gpg gpg-agent
  golang-go golang-golang-x-mod-dev python3-grpcio python3-grpc-tools python3-protobuf
  python3-xlsxwriter strace time prometheus chromium busybox-static debootstrap buildah systemd-container libcap2-bin gettext flake8 mypy shellcheck)

packages=("${build_packages[@]}")
case ${1:-build} in
  clang) packages+=(clang) ;;
  server) packages=("postgresql$postgres") ;;
  quickstart) packages+=(clang "postgresql$postgres") ;;
  package) packages+=("${package_packages[@]}") ;;
  test) packages+=("${test_packages[@]}") ;;
  compare) packages+=("${test_packages[@]}" etcd-server redis-server) ;;
esac

missing=()
for package in "${packages[@]}"; do
  dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing+=("$package")
done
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

# Debian would make a cluster for the new server, and start it. The quickstart and the tests make their own.
if [[ " ${missing[*]} " == *" postgresql$postgres "* ]]; then
  no_cluster=/etc/postgresql-common/createcluster.d/kembar-install.conf
  trap '"${sudo[@]}" rm -f "$no_cluster"' EXIT
  "${sudo[@]}" install -D -m 644 /dev/stdin "$no_cluster" <<<"create_main_cluster = false"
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
if ! output=$("${sudo[@]}" env DEBIAN_FRONTEND=noninteractive sh -c \
  'apt-get install -y -qq --no-install-recommends -o APT::Status-Fd=3 "$@" 3>&1 >&2' apt "${missing[@]}" \
  2>&1 > >(progress 2>&4)); then
  tail -n 30 <<<"$output" >&2
  exit 1
fi 4>&2
