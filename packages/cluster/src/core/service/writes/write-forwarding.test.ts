import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { decodeResponse } from '../../../commands/responses.ts';
import { CoreError } from '../../../protocol/errors.ts';
import type { RaftGroup } from '../../../raft/types.ts';
import { FRAME_BYTES_MAX } from '../../../wire/index.ts';
import type { CoreProposal } from '../../machine/core-machine.ts';
import { Reply } from '../../machine/reply.ts';
import type { LeaderRpc, Responder } from '../leader/leader-rpc.ts';
import type { AppliedReplies } from './applied-replies.ts';
import { WriteForwarding } from './write-forwarding.ts';

const NOT_ASKED = {} as AppliedReplies;

/** Returns the leader's reply to a batch of commands with these responses. */
function sentBack(replies: readonly Reply[]): Uint8Array[] {
  let responder: Responder | undefined;
  const line = {
    respond: (_question: number, answer: Responder) => {
      responder = answer;
    },
  };
  const propose = (_payload: Uint8Array, proposal: CoreProposal): void => {
    for (const [i, one] of replies.entries()) proposal.reply(i, one);
  };
  const group = { propose, tellCommit: () => {} } as unknown as RaftGroup;
  new WriteForwarding(line as unknown as LeaderRpc, group, { appliedIndex: 7 }, NOT_ASKED);
  const batch = new ByteWriter();
  for (const _ of replies) batch.bytes(new Uint8Array([1]));
  let sent: CoreError | Uint8Array | undefined;
  responder!(new ByteReader(batch.take()), (answer) => {
    sent = answer;
  });
  const reader = new ByteReader(sent as Uint8Array);
  return replies.map(() => reader.bytes());
}

test('replaces a response that exceeds a frame with an error, and delivers the others', () => {
  const small = Reply.of({ kind: 'put', revision: 7, prevKv: undefined });
  const large = Reply.encoded(new Uint8Array(FRAME_BYTES_MAX));
  const [first, second, third] = sentBack([small, large, small]);
  expect([decodeResponse(first!), decodeResponse(third!)]).toMatchObject([{ revision: 7 }, { revision: 7 }]);
  const error = decodeResponse(second!);
  expect(error).toBeInstanceOf(CoreError);
  expect(error).toMatchObject({ code: 'request-too-large', outcome: 'applied', retryable: false });
  expect((error as CoreError).message).toMatch(/the request was applied, but its response has 16777216 bytes/);
});

test('replaces responses that together exceed a frame', () => {
  const half = Reply.encoded(new Uint8Array(FRAME_BYTES_MAX / 2));
  const sizes = sentBack([half, half, half]).map(({ length }) => length);
  expect(sizes[0]).toBe(FRAME_BYTES_MAX / 2);
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(FRAME_BYTES_MAX);
});

test('rejects an oversized entry without proposing it', () => {
  const answers: unknown[] = [];
  const respond = (_question: number, answer: Responder): void =>
    answer(new ByteReader(new Uint8Array(9_000_000)), (said) => answers.push(said));
  new WriteForwarding({ respond } as unknown as LeaderRpc, {} as RaftGroup, { appliedIndex: 7 }, NOT_ASKED);
  expect(answers).toMatchObject([{ code: 'request-too-large', outcome: 'not-applied' }]);
});
