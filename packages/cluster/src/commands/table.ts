/** All commands. To add one, create a file in this folder, add its types to `requests.ts`, and list it here. */
import type { CoreError } from '../protocol/errors.ts';
import { coreError } from '../protocol/messages.ts';
import type {
  DrainRequest,
  RangeResponse,
  TxnOperationResponse,
  WriteRequest,
  WriteResponse,
} from '../protocol/requests.ts';
import type { UsersCommand, UsersResponse } from '../protocol/users.ts';
import { add } from './add.ts';
import { type AdvanceCommand, type AdvanceResponse, advance } from './advance.ts';
import { alarm } from './alarm.ts';
import type { Answered, CommandDefinition, Kinded, ResponseDefinition } from './command.ts';
import { type CommonVersionCommand, type CommonVersionResponse, commonVersion } from './common-version.ts';
import { compact } from './compact.ts';
import { deleteRange } from './delete-range.ts';
import { drain } from './drain.ts';
import { type LeaseEpochCommand, type LeaseEpochResponse, leaseEpoch } from './lease-epoch.ts';
import { leaseGrant } from './lease-grant.ts';
import { leaseRevoke } from './lease-revoke.ts';
import { memberPut, memberRemove } from './members.ts';
import { put } from './put.ts';
import {
  type SessionCloseCommand,
  type SessionOpenCommand,
  type SessionResponse,
  sessionClose,
  sessionOpen,
} from './sessions.ts';
import { type SkipRevisionsCommand, type SkipRevisionsResponse, skipRevisions } from './skip-revisions.ts';
import { txn } from './txn.ts';
import { users } from './users.ts';

export type Command =
  | WriteRequest
  | SessionOpenCommand
  | SessionCloseCommand
  | LeaseEpochCommand
  | CommonVersionCommand
  | AdvanceCommand
  | DrainRequest
  | SkipRevisionsCommand
  | UsersCommand;
/** The response to any command or range read. */
export type Response =
  | WriteResponse
  | RangeResponse
  | SessionResponse
  | LeaseEpochResponse
  | CommonVersionResponse
  | AdvanceResponse
  | SkipRevisionsResponse
  | UsersResponse;

type AnyCommand = CommandDefinition<Kinded, Answered>;
type AnyAnswer = ResponseDefinition<Answered>;

const byKind: { readonly [K in Command['kind']]: CommandDefinition<Extract<Command, { kind: K }>, Response> } = {
  put,
  'delete-range': deleteRange,
  txn,
  add,
  compact,
  'lease-grant': leaseGrant,
  'lease-revoke': leaseRevoke,
  alarm,
  'member-put': memberPut,
  'member-remove': memberRemove,
  'session-open': sessionOpen,
  'session-close': sessionClose,
  'lease-epoch': leaseEpoch,
  'common-version': commonVersion,
  users,
  advance,
  drain,
  'skip-revisions': skipRevisions,
};

/** Codes are below 128, because the highest bit is `SESSION_FLAG`. */
const CODES_MAX = 128;
const commands = Object.values<AnyCommand>(byKind);
const answers: readonly AnyAnswer[] = commands.flatMap(({ answer }) => answer ?? []);
const byCode = indexByCode(commands);
const answersByCode = indexByCode(answers);
const answersByKind: Record<string, AnyAnswer> = Object.fromEntries(answers.map((answer) => [answer.kind, answer]));

function indexByCode<T extends { readonly code: number }>(definitions: readonly T[]): (T | undefined)[] {
  const table = new Array<T | undefined>(CODES_MAX).fill(undefined);
  for (const definition of definitions) table[definition.code] = definition;
  return table;
}

/** Returns `undefined` for an unknown code, such as one from a later release. */
export function commandOfCode(code: number): CommandDefinition<Command, Response> | undefined {
  return byCode[code] as CommandDefinition<Command, Response> | undefined;
}

export function commandOfKind(kind: Command['kind']): CommandDefinition<Command, Response> {
  return byKind[kind] as CommandDefinition<Command, Response>;
}

/** Returns `undefined` for put, range, delete and txn responses, which the key codec handles. */
export function responseOfCode(code: number): ResponseDefinition<Response> | undefined {
  return answersByCode[code] as ResponseDefinition<Response> | undefined;
}

/** Returns the encoding of a response other than put, range, delete and txn. */
export function responseOfKind(
  kind: Exclude<Response, TxnOperationResponse>['kind'],
): ResponseDefinition<Exclude<Response, TxnOperationResponse>> {
  return answersByKind[kind] as ResponseDefinition<Exclude<Response, TxnOperationResponse>>;
}

/** Validates a write without reading the state, and returns the first error. The state machine validates it again. */
export function checkWrite(request: WriteRequest): CoreError | undefined {
  const definition = byKind[request.kind] as AnyCommand | undefined;
  if (definition === undefined) return coreError('invalid-request', { detail: `there is no command ${request.kind}` });
  return definition.check?.(request);
}

/** Whether the request grows the state, and is therefore refused while the `no-space` alarm is active. */
export function needsSpace(request: Command): boolean {
  return commandOfKind(request.kind).needsSpace?.(request) ?? false;
}
