import type { AuthInfo, RoleInfo, UserInfo } from '../protocol/users.ts';

/** @deprecated Use {@link RoleInfo}. */
export type ShownRole = RoleInfo;

/** @deprecated Use {@link UserInfo}. */
export type ShownUser = UserInfo;

/** @deprecated Use {@link AuthInfo}. */
export type ShownUsers = AuthInfo;
