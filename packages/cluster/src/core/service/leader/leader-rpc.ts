/**
 * Requests from a member to the leader. A request is one byte for its kind, then a body. A response is
 *
 *     0 · body      or      1 · error · the leader's id according to the responder (0 if unknown)
 *
 * The leader serves its own requests directly.
 */

import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { readResponse, writeResponse } from '../../../commands/responses.ts';
import { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import { Channels } from '../../../transport/channels.ts';
import type { PeerTransport } from '../../../transport/types.ts';
import { FRAME_BYTES_MAX } from '../../../wire/index.ts';
import { fromTransportError } from '../group-errors.ts';
import type { LeaderView } from './leader-view.ts';

/** The request kinds by wire code. Codes are never reused. */
export const LeaderRequest = {
  writes: 1,
  keepAlive: 2,
  leaseStatus: 3,
  addMember: 4,
  promoteMember: 5,
  removeMember: 6,
  updateMember: 7,
  moveLeader: 8,
  time: 9,
} as const;

/** A frame, minus room for framing. */
const RESPONSE_BYTES_MAX = FRAME_BYTES_MAX - 1024;

const OK = 0;
const FAILED = 1;

export type Answered = (error: CoreError | undefined, answer: ByteReader | undefined) => void;
/** Serves one kind of request on the leader. Calls `reply` once, synchronously or later. */
export type Responder = (body: ByteReader, reply: (answer: CoreError | Uint8Array) => void) => void;

/** How long to wait for a former leader's responses after a new leader is known. */
const FORMER_LEADER_GRACE_MS = 250;

interface Question {
  readonly leader: NodeId;
  readonly done: Answered;
}

export class LeaderRpc implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #transport: PeerTransport;
  readonly #view: LeaderView;
  readonly #responders: Map<number, Responder> = new Map();
  /** Requests to other nodes that have no response yet. */
  readonly #open: Set<Question> = new Set();
  readonly #subscription: Disposable;
  #timer: Disposable | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers'>, transport: PeerTransport, view: LeaderView) {
    this.#env = env;
    this.#transport = transport;
    this.#view = view;
    this.#subscription = view.onChange(() => this.#leaderChanged());
    transport.answer(Channels.core, (_from, payload, reply) => this.#asked(payload, reply));
  }

  /** Fails the requests to a former leader after a short wait. It may be partitioned, and their timeouts are long. */
  #leaderChanged(): void {
    if (this.#view.leader === undefined || this.#open.size === 0 || this.#timer !== undefined) return;
    this.#timer = after(this.#env, FORMER_LEADER_GRACE_MS, () => {
      this.#timer = undefined;
      const { leader } = this.#view;
      if (leader === undefined) return;
      for (const question of [...this.#open]) {
        if (question.leader === leader || !this.#open.delete(question)) continue;
        question.done(coreError('leader-changed', { outcome: 'unknown' }), undefined);
      }
    });
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#subscription[Symbol.dispose]();
  }

  respond(question: number, responder: Responder): void {
    this.#responders.set(question, responder);
  }

  /** Sends a request to the current leader. `done` is called once, and asynchronously if the leader is another node. */
  ask(question: number, body: Uint8Array, timeoutMs: number, done: Answered): void {
    const { leader, leads } = this.#view;
    if (leader === undefined) return done(coreError('no-leader'), undefined);
    if (leads) return this.#askHere(question, body, done);
    this.askNode(leader, question, body, timeoutMs, done);
  }

  /** Sends a request to the given node, which may reply that it is not the leader. */
  askNode(leader: NodeId, question: number, body: Uint8Array, timeoutMs: number, done: Answered): void {
    const payload = new Uint8Array(body.length + 1);
    payload[0] = question;
    payload.set(body, 1);
    const open = { leader, done };
    this.#open.add(open);
    this.#transport.request(leader, Channels.core, payload, timeoutMs, (error, reply) => {
      if (!this.#open.delete(open)) return;
      if (reply === undefined) done(fromTransportError(error ?? new Error('no answer')), undefined);
      else readAnswer(reply, done);
    });
  }

  #askHere(question: number, body: Uint8Array, done: Answered): void {
    this.#responders.get(question)!(new ByteReader(body), (answer) => {
      if (answer instanceof CoreError) done(answer, undefined);
      else done(undefined, new ByteReader(answer));
    });
  }

  #asked(payload: Uint8Array, reply: (payload: Uint8Array) => void): void {
    const respond = (answer: CoreError | Uint8Array): void => {
      // An oversized frame would close the connection between the nodes.
      if (!(answer instanceof CoreError) && answer.length > RESPONSE_BYTES_MAX) {
        const detail = `the response has ${answer.length} bytes, too many to forward between nodes: ask the leader`;
        return respond(coreError('request-too-large', { detail }));
      }
      const writer = new ByteWriter(answer instanceof CoreError ? 64 : answer.length + 1);
      if (answer instanceof CoreError) {
        writer.u8(FAILED);
        writeResponse(writer, answer);
        writer.uint(this.#view.leader ?? 0);
      } else {
        writer.u8(OK);
        writer.raw(answer);
      }
      reply(writer.take());
    };
    const responder = this.#responders.get(payload[0] ?? 0);
    if (responder === undefined)
      return respond(coreError('invalid-request', { detail: 'unknown kind of request to the leader' }));
    if (!this.#view.leads) return respond(coreError(this.#view.leader === undefined ? 'no-leader' : 'not-leader'));
    try {
      responder(new ByteReader(payload, 1), respond);
    } catch (error) {
      if (!(error instanceof BytesError)) throw error;
      respond(coreError('invalid-request', { detail: error.message, cause: error }));
    }
  }
}

function readAnswer(reply: Uint8Array, done: Answered): void {
  const reader = new ByteReader(reply);
  let error: CoreError;
  try {
    if (reader.u8() === OK) return done(undefined, reader);
    const refusal = readResponse(reader);
    error = refusal instanceof CoreError ? refusal : malformedAnswer('it has the failure status but contains no error');
  } catch (cause) {
    if (!(cause instanceof BytesError)) throw cause;
    error = malformedAnswer(cause.message);
  }
  done(error, undefined);
}

/** The error for a malformed response. Whether the leader applied the request is unknown. */
export function malformedAnswer(detail: string): CoreError {
  return coreError('unavailable', { detail: `the leader's response is malformed: ${detail}`, outcome: 'unknown' });
}
