import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import { ENTRY_BYTES_MAX } from '../../../raft/index.ts';
import type { RaftGroup } from '../../../raft/types.ts';
import { FRAME_BYTES_MAX } from '../../../wire/index.ts';
import { Reply } from '../../machine/reply.ts';
import { LeaderRequest, type LeaderRpc, malformedAnswer } from '../leader/leader-rpc.ts';
import type { AppliedReplies } from './applied-replies.ts';
import { WriteBatch, type WriteSink } from './write-batch.ts';

/** After this long without a response, the outcome of forwarded writes is unknown. */
const FORWARD_TIMEOUT_MS = 5000;

/** Maximum total size of a batch's responses: a frame, minus room for framing and for errors that replace some. */
const ANSWERS_BYTES_MAX = FRAME_BYTES_MAX - 1024 * 1024;

/**
 * Forwards whole batches to the leader, and proposes the batches that other nodes forward to this one.
 *
 * The reply has each command's length-prefixed response, then the entry's index, which the forwarding node waits to
 * apply.
 */
export class WriteForwarding {
  readonly #line: LeaderRpc;
  readonly #replies: AppliedReplies;

  constructor(line: LeaderRpc, group: RaftGroup, machine: { readonly appliedIndex: number }, replies: AppliedReplies) {
    this.#line = line;
    this.#replies = replies;
    line.respond(LeaderRequest.writes, (body, reply) => {
      const payload = body.rest();
      if (payload.length > ENTRY_BYTES_MAX) return reply(coreError('request-too-large'));
      const count = countCommands(payload);
      const answers = new ForwardedAnswers(count, (answer) => {
        if (answer instanceof CoreError) return reply(answer);
        answer.uint(machine.appliedIndex);
        reply(answer.take());
        group.tellCommit();
      });
      const batch = new WriteBatch(() => {});
      for (let i = 0; i < count; i++) batch.add(answers, i);
      group.propose(payload, batch);
    });
  }

  forward(leader: NodeId, payload: Uint8Array, batch: WriteBatch): void {
    this.#line.askNode(leader, LeaderRequest.writes, payload, FORWARD_TIMEOUT_MS, (error, answer) => {
      const answers = answer === undefined ? error! : readAnswers(answer, batch.count);
      if (answers instanceof CoreError) return batch.fail(answers, undefined);
      this.#replies.when(answers.index, () => {
        for (const [i, reply] of answers.replies.entries()) batch.reply(i, reply);
      });
    });
  }
}

/** The error for an oversized response, which would otherwise close the connection between the nodes. */
function tooLarge(bytes: number): CoreError {
  const detail = `the request was applied, but its response has ${bytes} bytes, too many to forward between nodes: send it to the leader, or request fewer keys`;
  return coreError('request-too-large', { detail, outcome: 'applied' });
}

interface Answers {
  readonly replies: readonly Reply[];
  /** The index of the entry. */
  readonly index: number;
}

function readAnswers(reader: ByteReader, count: number): Answers | CoreError {
  const replies: Reply[] = [];
  try {
    for (let i = 0; i < count; i++) replies.push(Reply.encoded(reader.bytes()));
    return { replies, index: reader.uint() };
  } catch (error) {
    if (!(error instanceof BytesError)) throw error;
    return malformedAnswer(error.message);
  }
}

/** Throws `BytesError` unless the payload is a batch of at least one command. */
function countCommands(payload: Uint8Array): number {
  const reader = new ByteReader(payload);
  let count = 0;
  do {
    reader.bytes();
    count += 1;
  } while (reader.remaining > 0);
  return count;
}

/** Collects the responses of a forwarded batch into one reply. */
class ForwardedAnswers implements WriteSink {
  readonly #writer: ByteWriter = new ByteWriter();
  #bytes = 0;
  readonly #reply: (answer: CoreError | ByteWriter) => void;
  #left: number;

  /** `reply` is called once. On success that happens while the entry is being applied. */
  constructor(count: number, reply: (answer: CoreError | ByteWriter) => void) {
    this.#left = count;
    this.#reply = reply;
  }

  written(_tag: number, reply: Reply): void {
    const { bytes } = reply;
    const fits = this.#bytes + bytes.length <= ANSWERS_BYTES_MAX;
    if (fits) this.#bytes += bytes.length;
    this.#writer.bytes(fits ? bytes : Reply.of(tooLarge(bytes.length)).bytes);
    this.#left -= 1;
    if (this.#left === 0) this.#reply(this.#writer);
  }

  /** A batch is refused as a whole. */
  refused(_tag: number, error: CoreError): void {
    if (this.#left === 0) return;
    this.#left = 0;
    this.#reply(error);
  }
}
