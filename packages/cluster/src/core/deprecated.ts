import { NONEXISTENT_LEASE } from '../protocol/lease-id.ts';
import type { AuthInfo, Principal, RoleInfo, UserInfo } from '../protocol/users.ts';
import { isWaitQueueKey } from '../protocol/wait-queue-key.ts';
import { isAuthError } from './audit.ts';

/** @deprecated Use {@link RoleInfo}. */
export type ShownRole = RoleInfo;

/** @deprecated Use {@link UserInfo}. */
export type ShownUser = UserInfo;

/** @deprecated Use {@link AuthInfo}. */
export type ShownUsers = AuthInfo;

/** @deprecated Use {@link Principal}. */
export type Who = Principal;

/** @deprecated Use {@link isAuthError}. */
export const isAboutRights: typeof isAuthError = isAuthError;

/** @deprecated Use {@link isWaitQueueKey}. */
export const isPlace: typeof isWaitQueueKey = isWaitQueueKey;

/** @deprecated Use {@link NONEXISTENT_LEASE}. */
export const NOBODYS_LEASE: typeof NONEXISTENT_LEASE = NONEXISTENT_LEASE;
