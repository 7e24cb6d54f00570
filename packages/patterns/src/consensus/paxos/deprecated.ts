import type { CollectorResponse, ConfigureResponse, RegisterResponse } from './caspaxos/messages.ts';
import type { AcceptorResponse } from './single-decree/messages.ts';

/** @deprecated Use {@link AcceptorResponse}. */
export type AcceptorAnswer<Value> = AcceptorResponse<Value>;
/** @deprecated Use {@link CollectorResponse}. */
export type CollectorAnswer = CollectorResponse;
/** @deprecated Use {@link ConfigureResponse}. */
export type ConfigureAnswer = ConfigureResponse;
/** @deprecated Use {@link RegisterResponse}. */
export type RegisterAnswer<Value> = RegisterResponse<Value>;
