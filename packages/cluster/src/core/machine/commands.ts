/** Applies one command to the state. Bad input yields an error response, never an exception. */
import { ByteReader, BytesError } from '@quorate/patterns/base';
import type { CommandDefinition } from '../../commands/command.ts';
import { readBody, readCaller, readHeader, type SessionHeader } from '../../commands/encoding.ts';
import { type Command, commandOfCode, type Response } from '../../commands/table.ts';
import { USERS_SINCE } from '../../commands/users.ts';
import { Kind, SESSION_FLAG } from '../../protocol/codec/kinds.ts';
import { malformed, unknownKind } from '../../protocol/codec/malformed.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { LONG_LEASES_SINCE } from '../../protocol/lease-id.ts';
import { coreError } from '../../protocol/messages.ts';
import type { TxnOperationResponse } from '../../protocol/requests.ts';
import { checkPermissions } from './auth/permission-checks.ts';
import { assignSession, checkSessionOwner } from './auth/session-owners.ts';
import { encodeInSlices, responseCost } from './large-responses.ts';
import { Reply } from './reply.ts';
import type { CoreState } from './state.ts';
import type { Sliced } from './work-meter.ts';

type Result = Response | CoreError;

/**
 * Decodes the command in `input` from `start` to `end` and applies it, unless its session shows that it is a duplicate.
 * Returns a generator if the command may take several slices. `isAwaited` says whether this node sends the response.
 */
export function applyCommand(
  state: CoreState,
  input: Uint8Array,
  start: number,
  end: number,
  isAwaited: boolean,
): Reply | Sliced<Reply> {
  state.ordinal += 1;
  const reader = new ByteReader(input, start, end);
  // An old log must replay identically, so lease ids above 2^53 − 1 are refused until the version that added them.
  if (state.commonVersion < LONG_LEASES_SINCE) reader.takesLong = false;
  let first: number;
  let header: SessionHeader | undefined;
  try {
    first = reader.u8();
    header = readHeader(reader, first);
    if (header !== undefined && state.users.enabled) {
      const isSigned = (first & ~SESSION_FLAG) === Kind.onBehalf;
      const caller = isSigned ? readCaller(new ByteReader(input, reader.offset, end)) : undefined;
      const rejection = checkSessionOwner(state, header.session, caller);
      if (rejection !== undefined) return Reply.of(rejection);
    }
  } catch (error) {
    return Reply.of(refusal(error));
  }
  const kind = first & ~SESSION_FLAG;
  if (header === undefined) return replyTo(state, execute(state, kind, reader, input), undefined, isAwaited);
  const { session, sequence, acknowledgedBelow } = header;
  // Sequence numbers start at 1.
  if (sequence === 0)
    return Reply.of(coreError('invalid-request', { detail: 'sequence 0 is not in use', outcome: 'not-applied' }));
  const verdict = state.sessions.receive(session, sequence, acknowledgedBelow);
  switch (verdict) {
    case 'new':
      return replyTo(state, execute(state, kind, reader, input), header, true);
    case 'unknown-session':
      // The command may have been applied before the session was evicted.
      return Reply.of(coreError('session-expired', { outcome: 'unknown' }));
    case 'acknowledged':
      return Reply.of(
        coreError('invalid-request', { detail: `sequence ${sequence} was acknowledged`, outcome: 'unknown' }),
      );
    case 'window-full':
      return Reply.of(
        coreError('too-many-requests', { detail: 'too many answers of this session are unacknowledged' }),
      );
    default:
      return verdict;
  }
}

function isSliced(result: Result | Sliced<Result>): result is Sliced<Result> {
  return 'next' in result;
}

/** Completes a command, and stores its response in the session, if there is one. */
function replyTo(
  state: CoreState,
  result: Result | Sliced<Result>,
  header: SessionHeader | undefined,
  isNeeded: boolean,
): Reply | Sliced<Reply> {
  if (isSliced(result)) return replyInSlices(state, result, header, isNeeded);
  if (isNeeded) state.meter.spend(responseCost(result, 0));
  return record(state, Reply.of(result), header);
}

function* replyInSlices(
  state: CoreState,
  work: Sliced<Result>,
  header: SessionHeader | undefined,
  isNeeded: boolean,
): Sliced<Reply> {
  const { meter } = state;
  let result: Result;
  try {
    result = yield* work;
  } catch (error) {
    result = refusal(error);
  }
  const units = isNeeded ? responseCost(result, meter.sliceUnits) : 0;
  // Encode a large response now, because a later command could compact the versions that it points to.
  if (units > meter.sliceUnits) {
    return record(state, Reply.encoded(yield* encodeInSlices(result as TxnOperationResponse, meter)), header);
  }
  meter.spend(units);
  return record(state, Reply.of(result), header);
}

function record(state: CoreState, reply: Reply, header: SessionHeader | undefined): Reply {
  if (header === undefined) return reply;
  const kept = reply.kept();
  state.sessions.record(header.session, header.sequence, kept);
  return kept;
}

function refusal(error: unknown): CoreError {
  if (error instanceof BytesError) return malformed('command', error) as CoreError;
  throw error;
}

function execute(state: CoreState, code: number, reader: ByteReader, input: Uint8Array): Result | Sliced<Result> {
  const definition = commandOfCode(code);
  try {
    // Refuse the command exactly as a member that does not know it would, so that all states stay equal.
    if (definition === undefined || isTooNew(state, definition)) {
      if (code === Kind.onBehalf && state.commonVersion >= USERS_SINCE) return executeForCaller(state, reader);
      return unknownKind(reader, code, 'command');
    }
    if (state.users.enabled && needsCaller(definition)) return coreError('user-empty');
    if (definition.applyEncoded !== undefined) return definition.applyEncoded(state, reader, input);
    const command = readBody(reader, code);
    return validateCommand(state, definition, command) ?? definition.apply(state, command);
  } catch (error) {
    return refusal(error);
  }
}

/**
 * Applies a command that names its caller. Permissions are checked here, because the node that accepted the request may
 * not have seen the latest change to them.
 */
function* executeForCaller(state: CoreState, reader: ByteReader): Sliced<Result> {
  const caller = readCaller(reader);
  const code = reader.u8();
  const definition = commandOfCode(code);
  if (definition === undefined || isTooNew(state, definition)) return unknownKind(reader, code, 'command');
  const command = readBody(reader, code);
  const rejection = validateCommand(state, definition, command) ?? (yield* checkPermissions(state, caller, command));
  if (rejection !== undefined) return rejection;
  const answer = definition.apply(state, command);
  if (command.kind === 'session-open') assignSession(state, state.ordinal, caller);
  return isSliced(answer) ? yield* answer : answer;
}

/** Whether the command needs an authenticated caller. The members' own maintenance commands do not. */
function needsCaller({ fromClients, code }: CommandDefinition<Command, Response>): boolean {
  return fromClients || code === Kind.users;
}

function isTooNew(state: CoreState, { since }: CommandDefinition<Command, Response>): boolean {
  return since !== undefined && since > state.commonVersion;
}

/** Returns the error from an active alarm or from validating the request, if any. */
function validateCommand(
  state: CoreState,
  definition: CommandDefinition<Command, Response>,
  command: Command,
): CoreError | undefined {
  const alarmed = state.alarms.length > 0;
  if (alarmed && definition.whenCorrupt === 'refused' && state.hasAlarm('corrupt')) return coreError('corrupt');
  const rejection = definition.check?.(command);
  if (rejection !== undefined) return rejection;
  return alarmed && definition.needsSpace?.(command) === true ? coreError('no-space') : undefined;
}
