import type { CoreError } from '../../protocol/errors.ts';
import type { RangeRequest, RangeResponse, WriteRequest } from '../../protocol/requests.ts';
import type { CallOptions } from '../../protocol/statuses.ts';
import type { AuthInfo, UserChange, UserSubject, UsersResponse } from '../../protocol/users.ts';
import type { Core, CoreUsers } from '../core.ts';
import type { StateView } from '../state-view.ts';
import type { Access } from './access.ts';

/** The core's methods that `CheckedCore` needs to check permissions at the right moment. */
export interface UncheckedCore extends Core {
  freeze(): StateView;

  writeAs(request: WriteRequest, access: Access, options: CallOptions | undefined): Promise<unknown>;
  /** Reads a range, and calls `rejection` at the moment of the read to check permissions. */
  rangeIf(
    request: RangeRequest,
    rejection: () => CoreError | undefined,
    options: (CallOptions & { serializable?: boolean }) | undefined,
  ): Promise<RangeResponse>;
  barrier(what: string, options?: CallOptions): Promise<void>;
  /** Submits an encoded command unchanged. */
  submit(what: string, command: Uint8Array, options: CallOptions | undefined): Promise<unknown>;
  /** Calls the listener when users, roles or the authentication setting change. */
  onUsersChanged(listener: () => void): Disposable;
}

/** User administration on behalf of a caller. Without `access`, nothing is checked. */
export interface UncheckedUsers extends CoreUsers {
  changeAs(access: Access | undefined, change: UserChange, options: CallOptions | undefined): Promise<UsersResponse>;
  showTo(access: Access | undefined, subject: UserSubject, options: CallOptions | undefined): Promise<AuthInfo>;
}
