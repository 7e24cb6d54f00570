/** What a person at a command line can do about an error: each names the command that mends it, or that shows what is the matter. */

import { withoutPasswords } from '@quorate/patterns/base';

/** By the error's class, because some share a code: a quota that is used up is not a disk that is full. */
const REMEDIES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  CoreError: {
    'no-space': 'make room, then serve writes again: quorate del KEY --prefix; quorate compact; quorate alarm disarm',
    'no-leader':
      'quorate status shows which members are missing: start them; when most of them are gone for good: quorate recover --help',
    'timed-out': 'quorate status shows who answers; --endpoints or QUORATE_ENDPOINTS says where to ask',
    'too-many-requests': 'quorate status shows whether a member is behind; try again with a longer --timeout',
    'member-exists': 'quorate member list shows it; to replace it, first: quorate member remove NAME',
    'unhealthy-cluster':
      'quorate health --cluster shows who is missing: start it, or first: quorate member remove NAME',
    'learner-not-ready': 'quorate status shows its lag: try again when that is small',
    'bad-leader-transferee': 'quorate status shows who votes and keeps up',
    'user-empty':
      'say who you are by QUORATE_USER and QUORATE_PASSWORD, or by --user and --password-file where a command has them',
    'permission-denied':
      'without a user you are whom your certificate names; root can see what is permitted, and change it: quorate user list; quorate role list',
    'no-root-user': 'quorate user add root; quorate user grant root root',
    'no-root-role': 'quorate user grant root root',
    'lease-not-found': 'quorate lease list shows those that there are',
  },
  EngineError: {
    'not-prepared':
      'no application has its tables there: check the database in the address, and --prefix for another schema',
  },
  StorageError: {
    'in-use': 'stop that process first, or give this node a directory of its own: --data-dir',
  },
  NetError: {
    'address-in-use':
      'ss -ltnp shows who listens there: stop it, or choose other ports: --port, --http-port, --etcd-port',
    'address-not-available': 'ip address shows the addresses of this machine: choose one of them with --host',
  },
  DiskError: {
    'no-space': 'df -h shows which disk is full: make room there, and try again',
    'permission-denied': 'ls -ld shows whose it is: run this as that user, or chown it',
  },
};

/** By the system's name for what has failed, where one code stands for causes that are mended in different ways. */
const SYSTEM_REMEDIES: Readonly<Record<string, string>> = {
  EROFS:
    'findmnt shows what is mounted read-only: if the kernel did that after an error (dmesg), check the disk, or replace it; else mount it for writing',
};

/** Of the error, or else of what has caused it; undefined when its message has to say all. */
export function remedyOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const code = codeOf(error);
  return SYSTEM_REMEDIES[codeOf(error.cause)] ?? REMEDIES[error.name]?.[code] ?? remedyOf(error.cause);
}

const codeOf = (error: unknown): string => String((error as { readonly code?: unknown } | undefined)?.code);

/** The message, without passwords that stood in an address, and below it what to do. */
export function withRemedy(error: Error): string {
  const remedy = remedyOf(error);
  const message = withoutPasswords(error.message);
  return remedy === undefined ? message : `${message}\n  ${remedy}`;
}
