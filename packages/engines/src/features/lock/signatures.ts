/** The signatures of the public methods of locks and elections. */
import { ANY, rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { Election } from './election.ts';
import { Lock } from './lock.ts';
import { LockHandle } from './lock-handle.ts';
import { MultiLock, MultiLockHandle } from './multi-lock.ts';

export const TRY_OPTIONS = { signal: true } as const;
export const WAIT_OPTIONS = { signal: true, waitMaxMs: true } as const;
const REENTER_OPTIONS = { ...WAIT_OPTIONS, token: true } as const;

export const HANDLE: ExposedClass = exposedClass<Pick<LockHandle, 'guard' | 'release'>>(LockHandle, 'held', {
  guard: rejects(ANY),
  release: rejects(),
});

export const LOCK: ExposedClass = exposedClass<Lock>(
  Lock,
  'lock',
  {
    acquire: rejects(REENTER_OPTIONS),
    tryAcquire: rejects({ ...TRY_OPTIONS, token: true }),
    run: rejects(ANY, REENTER_OPTIONS),
  },
  HANDLE,
);

const MULTI_HANDLE = exposedClass<Pick<MultiLockHandle, 'guard' | 'release'>>(MultiLockHandle, 'held', {
  guard: rejects(ANY),
  release: rejects(),
});

export const MULTI_LOCK: ExposedClass = exposedClass<MultiLock>(
  MultiLock,
  'lockAll',
  {
    acquire: rejects(WAIT_OPTIONS),
    run: rejects(ANY, WAIT_OPTIONS),
  },
  HANDLE,
  MULTI_HANDLE,
);

export const ELECTION: ExposedClass = exposedClass<Election>(Election, 'election', { run: rejects(ANY, TRY_OPTIONS) });
