#!/bin/sh
# Installs `ottla` from a release. Needs tar and sha256sum, openssl for the signature, and curl to download.
set -eu

# `cargo xtask dist` fills these in, in the copy that is part of a release.
registry=''
version=''
public_key=''

usage() {
  cat <<'EOF'
Usage: install.sh [OPTIONS] [SOURCE]

Checks a release's archive for this machine, and installs the program `ottla`, also as the plugin `kubectl ottla`.

SOURCE is a folder or an https:// address with the release's files, or a registry as oci://HOST/PATH. The default is
this script's folder if that holds the release, then OTTLA_REGISTRY, then the registry of this script's release.

  --to FOLDER        Where to install [default: ~/.local/bin]
  --version VERSION  The version [default: that of this script's release]
  --key FILE         The public key that must have signed the release [default: that of this script's release]
  --insecure         Use plain HTTP
EOF
}

fail() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

need() {
  command -v "$1" >/dev/null || fail "$1 is needed; install it with your package manager"
}

read_arguments() {
  from='' to='' scheme=https
  while [ $# -gt 0 ]; do
    case $1 in --to | --version | --key) [ -n "${2:-}" ] || fail "$1 needs a value" ;; esac
    case $1 in
    --to) to=$2 && shift ;;
    --version) version=${2#v} && shift ;;
    --key)
      public_key=$(cat -- "$2")
      case $public_key in *'BEGIN PUBLIC KEY'*) shift ;; *) fail "--key: must be a public key in PEM; got $2" ;; esac
      ;;
    --insecure) scheme=http ;;
    -h | --help) usage && exit ;;
    -*) fail "unknown option $1; see --help" ;;
    *)
      [ -z "$from" ] || fail "SOURCE: only one is allowed; got $from and $1"
      from=$1
      ;;
    esac
    shift
  done
  to=${to:-$HOME/.local/bin}
  if [ -z "$from" ] && [ -f "$0" ] && grep -qsF "  ottla-${version:+$version-}" -- "$(dirname -- "$0")/SHA256SUMS"; then
    from=$(dirname -- "$0")
  fi
  from=${from:-oci://${OTTLA_REGISTRY:-$registry}}
}

request() {
  curl --silent --show-error --location --retry 3 --connect-timeout 30 --speed-time 60 --proto "=https,$scheme" "$@"
}

# Prints the first value in the JSON on the input that is a text, is not empty, and has a matching name.
field() {
  grep -E -o "\"$1\": *\"[^\"]+" | sed -n '1s/.*"//p'
}

# Gets the list of the release's files. Even public registries demand a token, which they give to anybody.
open_registry() {
  [ -n "$version" ] || fail "--version: is needed for a registry"
  location=${from#oci://} && location=${location%/}
  repository=${location#*/}/files
  host=${location%%/*}
  [ "$host" != docker.io ] || host=registry-1.$host
  api=$scheme://$host/v2
  request --dump-header "$work/headers" --output /dev/null "$api/" || fail "cannot reach $from"
  challenge=$(grep -i '^www-authenticate: *bearer' "$work/headers" || true)
  token=''
  if [ -n "$challenge" ]; then
    realm=${challenge#*realm=\"} service=${challenge#*service=\"}
    token=$(request --fail --get --data-urlencode "service=${service%%\"*}" \
      --data-urlencode "scope=repository:$repository:pull" --url "${realm%%\"*}" | field '(access_)?token')
  fi
  ask_registry manifest "manifests/$version" ||
    fail "cannot get version $version from $from; if it needs a login, download the files with 'oras pull'"
}

ask_registry() {
  request --fail --output "$work/$1" --header "Authorization:${token:+ Bearer $token}" \
    --header 'Accept: application/vnd.oci.image.manifest.v1+json' "$api/$repository/$2"
}

open_source() {
  case $from in
  oci://) fail "SOURCE: is needed unless OTTLA_REGISTRY is set; see --help" ;;
  oci://*) need curl && open_registry ;;
  https://* | "$scheme"://*) need curl ;;
  http://*) fail "SOURCE: must use https; got $from. To allow it, pass --insecure" ;;
  *) [ -d "$from" ] || fail "SOURCE: must be a folder, or begin with https:// or oci://; got $from" ;;
  esac
}

# Copies a file of the release into the working folder, where nobody can change it after it is checked.
fetch() {
  case $from in
  oci://*) ask_registry "$1" "blobs/$(sed 's/},{/\n/g; s/[][]/\n/g' "$work/manifest" | grep -F "\"$1\"" | field digest)" ;;
  https://* | http://*) request --fail --output "$work/$1" "${from%/}/$1" ;;
  *) cat -- "$from/$1" >"$work/$1" ;;
  esac || fail "cannot get $1 from $from"
}

# cosign's signature of a file is plain ECDSA, so checking it needs no cosign.
check_signature() {
  need openssl
  fetch SHA256SUMS.sigstore.json
  printf '%s\n' "$public_key" >"$work/key"
  field signature <"$work/SHA256SUMS.sigstore.json" | openssl base64 -d -A >"$work/signature"
  openssl dgst -sha256 -verify "$work/key" -signature "$work/signature" "$work/SHA256SUMS" >/dev/null 2>&1 ||
    fail "SHA256SUMS in $from is not signed by the expected key; nothing was installed"
}

fetch_archive() {
  while read -r sum archive; do
    # shellcheck disable=SC2254 # Without a version, any matches.
    case $archive in
    */*) ;;
    ottla-${version:-*}-"$target".tar.gz)
      fetch "$archive"
      [ "$(sha256sum <"$work/$archive")" = "$sum  -" ] || fail "$archive has a wrong checksum; nothing was installed"
      return
      ;;
    esac
  done <"$work/SHA256SUMS"
  fail "SHA256SUMS in $from lists no archive ottla-${version:-*}-$target.tar.gz"
}

# The rename replaces even a running program, and never leaves half of one.
install_program() {
  [ ! -d "$to/ottla" ] || fail "--to: must not hold a folder called ottla; got $to"
  { mkdir -p -- "$to" && draft=$(mktemp -- "$to/.ottla.XXXXXX"); } || fail "--to: must be a writable folder; got $to"
  tar -xzOf "$work/$archive" "${archive%.tar.gz}/ottla" >"$draft"
  chmod -- 755 "$draft"
  installed=$("$draft" --version) || fail "the program does not run in $to; nothing was installed"
  mv -f -- "$draft" "$to/ottla"
  ln -sfn -- ottla "$to/kubectl-ottla" || echo "warning: cannot link $to/kubectl-ottla, which 'kubectl ottla' needs" >&2
  printf 'Installed %s in %s\n' "$installed" "$to"
  case :$PATH: in *:"$to":*) ;; *) echo 'Add that folder to your PATH.' ;; esac
}

main() {
  read_arguments "$@"
  case $(uname -sm) in
  'Linux x86_64') target=x86_64-unknown-linux-gnu ;;
  'Linux aarch64') target=aarch64-unknown-linux-gnu ;;
  *) fail "the machine must run Linux on x86_64 or aarch64; got $(uname -sm). Use a container or a virtual machine" ;;
  esac
  need tar && need sha256sum
  work=$(mktemp -d) draft=''
  trap 'rm -rf -- "$work" ${draft:+"$draft"}' EXIT
  trap 'exit 1' HUP INT TERM
  open_source
  fetch SHA256SUMS
  if [ -n "$public_key" ]; then
    check_signature
  else
    echo 'warning: without --key, the archive is checked for damage, but not for its origin' >&2
  fi
  fetch_archive
  install_program
}

# The last line, so that a truncated download does nothing.
main "$@"
