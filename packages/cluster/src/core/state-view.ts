/** A frozen view of the state, for exporting it to other formats. */
import type { RoleInfo } from '../protocol/users.ts';

/** One version of a key. Valid until its view is disposed of. */
export interface VersionView {
  readonly revision: number;
  readonly createRevision: number;
  /** The number of puts since the key was created, or 0 for a deletion. */
  readonly version: number;
  /** The id of the key's lease, or 0 if it has none. */
  readonly lease: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The change's position within its revision. Reliable from `StateView.placesFrom` on. */
  readonly place: number;
  copyKey(target: Uint8Array, at: number): void;
  copyValue(target: Uint8Array, at: number): void;
}

/** A user as it is stored, with its password hash. */
export interface StoredUser {
  readonly name: string;
  /** The bcrypt hash of the password, or empty for a user without one. */
  readonly hash: string;
  readonly roles: readonly string[];
}

/** Users and roles as they are stored, including password hashes. */
export interface StoredUsers {
  /** Whether authentication is enabled. */
  readonly enabled: boolean;
  /** Increases with each change to users and roles, starting at 1. */
  readonly authRevision: number;
  readonly users: readonly StoredUser[];
  readonly roles: readonly RoleInfo[];
}

/** The state at one moment. Its data stays in memory until it is disposed of, despite later writes and compactions. */
export interface StateView extends Disposable {
  readonly revision: number;
  /** The compact revision, or −1 if nothing was ever compacted. */
  readonly compactRevision: number;
  /**
   * The revision from which `VersionView.place` is reliable on all members. For an older version it is reliable only
   * while that version is still in `changes`.
   */
  readonly placesFrom: number;
  /** The index of the last log entry that the state contains. */
  readonly appliedIndex: number;
  readonly leases: readonly { readonly id: number; readonly ttlSeconds: number }[];
  /** The users and roles. Absent if the core does not support authentication. */
  readonly storedUsers?: StoredUsers;
  /**
   * Iterates in key order over the versions current at `revision`, which must not be compacted. Can be called
   * repeatedly. `undefined` is a chance to yield to the event loop.
   */
  inForce(revision: number): Iterable<VersionView | undefined>;
  /** All changes from the compact revision on, in order. */
  changes(): Iterable<VersionView>;
}
