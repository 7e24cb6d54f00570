# shellcheck shell=bash
# The step runner and the installation steps that .ci/run and .ci/full share.
#
# A script defines each step as a function, lists the steps in STAGES, and calls `main "$@"`. Stages run in order.
# Within a stage, space-separated chains run in parallel, and steps joined with + run one after the other. Each step is
# a separate process, so one failure does not hide another.

APT_PACKAGES=(curl chromium etcd-server etcd-client postgresql pgbouncer redis-server zookeeper mariadb-server-core
  mariadb-client-core kcat patroni python3-etcd3 iproute2 procps bind9-dnsutils haproxy xz-utils)
# Debian has no Consul, MySQL, Traefik or Valkey, only one PostgreSQL version, a librdkafka whose mock broker is
# Kafka 2, and a Prometheus without Consul discovery.
CONDA_PACKAGES=(consul deno librdkafka mysql-server=9 postgresql=18 prometheus traefik valkey-server)
# Public test data and checks of the package's promises, which are kept outside the repository. See CONTRIBUTING.md.
SHARED="${QUORATE_SHARED_DIR:-../shared}"
# When one of these steps fails, the later stages cannot work and are not run.
REQUIRED_STEPS=(servers dependencies)

WORK="${QUORATE_CI_WORK:-}"

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo --preserve-env=DEBIAN_FRONTEND "$@"; fi
}

# expect PATTERN FILE: fails unless the output matches, so that no step passes by doing nothing.
expect() {
  grep -Eq -- "$1" "$2" || fail "expected a line that matches /$1/ in the output of this step"
}

# offline COMMAND...: extra CA certificates make every Node.js process start four times slower.
offline() { env -u NODE_EXTRA_CA_CERTS "$@"; }

# run_tests COMMAND...: runs a Vitest command, and writes a JSON report to $WORK/$STEP.json.
run_tests() {
  node --version
  "$@" --reporter=default --reporter=./tools/test/totals-reporter.ts --reporter=json --outputFile="$WORK/$STEP.json"
}

# isolated COMMAND...: the shared checks listen on fixed ports in the ephemeral range, which any outgoing connection
# can take first. Where permitted, this runs them in a network namespace whose ephemeral ports are elsewhere.
isolated() {
  local setup='ip link set lo up && echo 45000 60999 >/proc/sys/net/ipv4/ip_local_port_range'
  if unshare --net sh -c "$setup" 2>/dev/null; then unshare --net sh -c "$setup"' && exec "$@"' sh "$@"; else "$@"; fi
}

# run_promises CHECK...: installs the package into a project first, because the checks then need no network.
run_promises() {
  export PROJECT="$WORK/project"
  "$SHARED/promises/_install" "$PROJECT"
  isolated env -u NODE_EXTRA_CA_CERTS "$SHARED/promises/run" "$@"
}

# --- Installation ---

servers() {
  # Debian starts a service when it is installed. An etcd on its default ports would disturb the tests.
  local policy=/usr/sbin/policy-rc.d
  if [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null
    as_root chmod +x "$policy"
    trap 'as_root rm -f /usr/sbin/policy-rc.d' EXIT
  fi
  export DEBIAN_FRONTEND=noninteractive
  as_root apt-get update
  as_root apt-get install --yes --no-install-recommends "${APT_PACKAGES[@]}"
  if [ -d /run/systemd/system ]; then as_root systemctl disable --now etcd haproxy || true; fi
  if command -v micromamba >/dev/null; then
    micromamba create --yes --quiet --prefix "$WORK/conda" --channel conda-forge "${CONDA_PACKAGES[@]}" ||
      echo "Could not install ${CONDA_PACKAGES[*]} from conda-forge. Their tests will be skipped."
  fi
  etcd --version
  etcdctl version
}

dependencies() {
  node --version
  npm ci --no-audit --no-fund
}

# Packs once, for every step that installs the package.
pack() {
  npm pack --silent --pack-destination "$WORK"
  mv "$WORK"/quorate-*.tgz "$TARBALL"
}

# --- Runner ---

# run_step STEP: runs the step, and records its output, exit status and duration.
run_step() {
  local started=$SECONDS status=0
  "$SCRIPT" "$1" 2>&1 | tee "$WORK/step-$1.log" || status=$?
  echo "$status $((SECONDS - started))" >"$WORK/step-$1.result"
}

# count_step STEP: adds the step's tests to the totals. A step without a test report counts as one test.
count_step() {
  local status seconds totals step_passed=0 step_failed=0
  read -r status seconds <"$WORK/step-$1.result"
  if [ -f "$WORK/$1.json" ] && totals="$(grep -aE '^[0-9]+ passed, [0-9]+ failed' "$WORK/step-$1.log" | tail -n 1)"; then
    read -r step_passed _ step_failed _ <<<"$totals"
  elif [ "$status" = 0 ]; then
    step_passed=1
  fi
  if [ "$status" != 0 ]; then
    failed_steps+=("$1")
    if [ "$step_failed" = 0 ]; then step_failed=1; fi
  fi
  passed=$((passed + step_passed))
  failed=$((failed + step_failed))
  summary+=("$1: $([ "$status" = 0 ] && echo ok || echo "FAILED ($status)") after $seconds s, $step_passed passed")
  echo "=== ${summary[-1]}"
}

# run_stage CHAIN...: streams the output of the first chain, and prints that of the others when all have finished.
run_stage() {
  local chain step
  for chain in "${@:2}"; do
    for step in ${chain//+/ }; do run_step "$step" >/dev/null; done &
  done
  for step in ${1//+/ }; do
    echo "=== $step"
    run_step "$step"
    count_step "$step"
  done
  wait
  for chain in "${@:2}"; do
    for step in ${chain//+/ }; do
      echo "=== $step"
      cat "$WORK/step-$step.log"
      count_step "$step"
    done
  done
}

finish() {
  local status=$? step folder
  if [ "$status" != 0 ] && [ "$failed" = 0 ]; then failed=1; fi
  for step in "${failed_steps[@]}"; do
    echo "=== last lines of the failed step $step"
    tail -n 60 "$WORK/step-$step.log"
  done
  echo "=== summary after $SECONDS s"
  printf '%s\n' "${summary[@]}"
  for folder in data promises; do
    [ -d "$SHARED/$folder" ] || echo "$SHARED/$folder is absent, so its checks were left out. See CONTRIBUTING.md."
  done
  rm -rf "$WORK"
  echo "$passed passed, $failed failed"
}

# main [STEP...]: runs the named steps, or else all STAGES. QUORATE_CI_WORK names a directory that keeps installed
# programs and the tarball between runs of single steps.
main() {
  if [ $# = 0 ] || [ -z "$WORK" ]; then WORK="$(mktemp -d)"; fi
  # PostgreSQL runs as another user.
  chmod a+rx "$WORK"
  export QUORATE_CI_WORK="$WORK"
  # Without this, each process that loads the sources strips their types again, which takes seconds.
  export NODE_COMPILE_CACHE="$WORK/compile-cache"
  if [ $# -gt 0 ]; then
    # conda's programs come last, so that they do not hide Debian's.
    export PATH="$PATH:$WORK/conda/bin" TARBALL="$WORK/quorate.tgz"
    for STEP in "$@"; do "$STEP"; done
    return
  fi

  passed=0 failed=0 failed_steps=() summary=()
  trap finish EXIT
  local stage chains step
  for stage in "${STAGES[@]}"; do
    read -ra chains <<<"$stage"
    run_stage "${chains[@]}"
    for step in "${REQUIRED_STEPS[@]}"; do
      if [[ " ${failed_steps[*]} " == *" $step "* ]]; then exit 1; fi
    done
  done
  [ "$failed" = 0 ]
}
