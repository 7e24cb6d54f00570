import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { ENTRY_BYTES_MAX } from '../../raft/index.ts';
import type { RaftGroup } from '../../raft/types.ts';
import { FRAME_BYTES_MAX } from '../../wire/index.ts';
import { Reply } from '../machine/reply.ts';
import type { AppliedReplies } from './applied-replies.ts';
import { type LeaderLine, LeaderQuestion, malformedAnswer } from './leader-line.ts';
import { WriteBatch, type WriteSink } from './write-batch.ts';

/** After this long without an answer the outcome of forwarded writes is unknown. */
const FORWARD_TIMEOUT_MS = 5000;

/** What answers may take together: a frame's worth, less what is around each of them and the errors that replace some. */
const ANSWERS_BYTES_MAX = FRAME_BYTES_MAX - 1024 * 1024;

/**
 * Passes whole batches on to the leader as they are, and proposes those that other nodes pass on to this one. Commands and answers are moved as
 * bytes, each answer behind its length; then comes the index of their entry, up to which the asking node waits until it has applied the log itself.
 * (A leader of an earlier release does not say it.)
 */
export class WriteForwarding {
  readonly #line: LeaderLine;
  readonly #replies: AppliedReplies;

  constructor(line: LeaderLine, group: RaftGroup, machine: { readonly appliedIndex: number }, replies: AppliedReplies) {
    this.#line = line;
    this.#replies = replies;
    line.respond(LeaderQuestion.writes, (body, reply) => {
      const payload = body.rest();
      // Nodes of an earlier release pass on such entries.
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
    this.#line.askNode(leader, LeaderQuestion.writes, payload, FORWARD_TIMEOUT_MS, (error, answer) => {
      const answers = answer === undefined ? error! : readAnswers(answer, batch.count);
      if (answers instanceof CoreError) return batch.fail(answers, undefined);
      this.#replies.when(answers.index, () => {
        for (const [i, reply] of answers.replies.entries()) batch.reply(i, reply);
      });
    });
  }
}

/** A frame that is too long would end the connection, with everything else that is under way on it. */
function tooLarge(bytes: number): CoreError {
  const detail = `it was carried out, but its answer has ${bytes} bytes, too many to be passed on between nodes: ask the leader itself, or for less`;
  return coreError('request-too-large', { detail, outcome: 'applied' });
}

interface Answers {
  readonly replies: readonly Reply[];
  /** Of the entry that they come from; 0 when the leader did not say. */
  readonly index: number;
}

function readAnswers(reader: ByteReader, count: number): Answers | CoreError {
  const replies: Reply[] = [];
  try {
    for (let i = 0; i < count; i++) replies.push(Reply.encoded(reader.bytes()));
    return { replies, index: reader.remaining > 0 ? reader.uint() : 0 };
  } catch (error) {
    if (!(error instanceof BytesError)) throw error;
    return malformedAnswer(error.message);
  }
}

/** Throws `BytesError` when the payload is not a batch of at least one command: then nothing of it is proposed. */
function countCommands(payload: Uint8Array): number {
  const reader = new ByteReader(payload);
  let count = 0;
  do {
    reader.bytes();
    count += 1;
  } while (reader.remaining > 0);
  return count;
}

/** Gathers the answers of a forwarded batch, which come in order, to send them back as one. */
class ForwardedAnswers implements WriteSink {
  readonly #writer: ByteWriter = new ByteWriter();
  #bytes = 0;
  readonly #reply: (answer: CoreError | ByteWriter) => void;
  #left: number;

  /** `reply` is called once, and with answers while their entry is applied. */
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
