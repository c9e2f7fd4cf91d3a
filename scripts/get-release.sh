#!/usr/bin/env bash
# Unpacks an older release from the history of this repository into .peers/, with its packages, to run it beside this one.
#
#     scripts/get-release.sh 0.12.0     prints its folder
set -euo pipefail
cd "$(dirname "$0")/.."

case ${1-} in
  0.1.0) commit=029e4762da8401a33fd57dd6b427b04045a2bb9d ;;
  0.2.0) commit=1fcc44a53480bc96cde7dcca602743372c9bdac8 ;;
  0.3.0) commit=45c6f9f4e3619f6acc32304c77f567132b1ee777 ;;
  0.4.0) commit=1c478e2f70788540cd5ddbaa07a6fc0ac4524770 ;;
  0.5.0) commit=0c738fd92b99c946369b19fbf951f1d9700c5cc0 ;;
  0.6.0) commit=fac2b64cefefcae06a908e5aec465e070e4586b9 ;;
  0.7.0) commit=305a840f7e7dad897dd487e6240f201d6c422636 ;;
  0.8.0) commit=ba24577e1a671cf3c0b57f7d91799be67dde8f4a ;;
  0.9.0) commit=a4f4fc910d916ede9c06f2c6cd070dc8d38ce860 ;;
  0.10.0) commit=b56adad431b2ab95d6ea7f52e26dfc2a05bb9866 ;;
  0.11.0) commit=737f3a6384d1cb8f783fcb880596ab755004f784 ;;
  0.12.0) commit=ffcef99e5cf1d26fe1856de45657c5561abe04b9 ;;
  *) echo "get-release: unknown release '${1-}'; known are 0.1.0 to 0.12.0" >&2; exit 2 ;;
esac
folder=$PWD/.peers/proconsul-$1
if [ -d "$folder" ]; then
  echo "$folder"
  exit
fi

# A clone may hold only the newest commits.
git cat-file -e "$commit^{commit}" 2>/dev/null || git fetch --quiet --depth=1 origin "$commit" ||
  { echo "get-release: this clone lacks commit $commit; run git fetch --unshallow" >&2; exit 1; }

# A folder of its own until all is there: a run that is interrupted leaves nothing half done.
mkdir -p .peers
work=$(mktemp -d "$PWD/.peers/new.XXXXXX")
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
git archive "$commit" | tar -x -C "$work"
(cd "$work" && npm ci --omit=dev --no-fund --no-audit --loglevel=error >&2)
mv -T "$work" "$folder" 2>/dev/null || [ -d "$folder" ]
echo "$folder"
