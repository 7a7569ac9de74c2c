#!/usr/bin/env bash
# Deletes the build. Keeps the cluster's directory (.suanpan), which `suanpan cluster purge` deletes.
set -euo pipefail
cd "$(dirname "$0")/../.."
# In a container, the folder itself may be a volume, which cannot be removed.
[ ! -d .build ] || find .build/ -mindepth 1 -delete
