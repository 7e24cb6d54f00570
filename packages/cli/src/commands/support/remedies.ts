/** Advice that the CLI prints below an error. Each entry names a command that fixes or diagnoses the problem. */

import { withoutPasswords } from '@quorate/patterns/base';

/**
 * Keyed by error class and then by code, because classes share codes: `no-space` can mean an exceeded quota or a full
 * disk.
 */
const REMEDIES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  CoreError: {
    'no-space':
      'free a tenth of the quota with quorate del KEY --prefix, or raise the quota and run quorate alarm disarm',
    'no-leader':
      'quorate status shows which members are down: start them; if a majority is permanently lost, see quorate recover --help',
    'timed-out': 'quorate status shows which nodes respond; set their addresses with --endpoints or QUORATE_ENDPOINTS',
    'too-many-requests': 'quorate status shows whether a member is lagging; retry with a longer --timeout',
    'member-exists':
      'quorate member list shows the existing member; to replace it, first run quorate member remove NAME',
    'unhealthy-cluster':
      'quorate health --cluster shows which member is down: start it, or first run quorate member remove NAME; if its data is gone, see quorate recover --help',
    'learner-not-ready': "quorate status shows the learner's lag: retry when it has caught up",
    'bad-leader-transferee': 'quorate status shows the members: choose a voter that is up to date',
    'user-empty':
      'log in with QUORATE_USER and QUORATE_PASSWORD, or with --user and --password-file if the command supports them',
    'permission-denied':
      'without --user, the common name of your certificate is the user; root can review permissions with quorate user list and quorate role list',
    'no-root-user': 'quorate user add root; quorate user grant root root',
    'no-root-role': 'quorate user grant root root',
    'lease-not-found': 'quorate lease list shows the existing leases',
  },
  EngineError: {
    'not-prepared':
      "Quorate's tables were not found: check the database in the URL; on a database server, pass --schema if the application sets one",
  },
  StorageError: {
    'in-use': 'stop that process first, or choose another directory with --data-dir',
  },
  NetError: {
    'address-in-use':
      'ss -ltnp shows which process uses the port: stop it, or choose other ports with --port, --http-port and --etcd-port',
    'address-not-available': 'ip address shows the addresses of this machine: choose one of them with --host',
  },
  DiskError: {
    'no-space': 'df -h shows which disk is full: free some space and retry',
    'permission-denied': 'ls -ld shows the owner: run the command as that user, or chown the path',
  },
};

/** Keyed by system error code, for causes that share one of our codes but need different advice. */
const SYSTEM_REMEDIES: Readonly<Record<string, string>> = {
  EROFS:
    'findmnt shows read-only mounts: if the kernel remounted the disk after an error (see dmesg), check or replace it; otherwise mount it read-write',
};

/** Returns the advice for an error or one of its causes, or undefined if there is none. */
export function remedyOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  // The tables were found, and the message says what to do.
  if (Object(error).reason === 'schema-outdated' && error.cause === undefined) return undefined;
  const code = codeOf(error);
  return SYSTEM_REMEDIES[codeOf(error.cause)] ?? REMEDIES[error.name]?.[code] ?? remedyOf(error.cause);
}

const codeOf = (error: unknown): string => String((error as { readonly code?: unknown } | undefined)?.code);

/** Formats an error for the terminal: its message with URL passwords redacted, followed by any advice. */
export function withRemedy(error: Error): string {
  const remedy = remedyOf(error);
  const message = withoutPasswords(error.message);
  return remedy === undefined ? message : `${message}\n  ${remedy}`;
}
