import type { Instant, KernelSubject } from '@quorate/patterns/base';
import {
  AnsweringChannel,
  type AnsweringEffect,
  AskingChannel,
  type AskingEffect,
  QuorumOf,
  RequestBatch,
  RequestWaitingList,
  type WaitEnd,
} from '@quorate/patterns/channels';
import { KernelWithWork } from '../local-work.ts';
import { type Trial, trial } from '../trial.ts';

const TICK = { kind: 'tick' } as const;
type BatchInput =
  | { readonly kind: 'add'; readonly item: number; readonly sizeBytes: number }
  | { readonly kind: 'answered' }
  | typeof TICK;

/** Items are sent in batches, each of which takes a random time to complete. */
const requestBatch: KernelSubject<BatchInput, readonly number[]> = {
  tick: TICK,
  open(random) {
    const [itemsMax, bytesMax, inFlightMax] = [1 + random(5), 50 + random(100), 1 + random(2)];
    const lingerMs = random(2) * 200;
    const batch = new RequestBatch<number>({ itemsMax, bytesMax, inFlightMax, queuedMax: 10, lingerMs });
    const sizes = new Map<number, number>();
    let [count, last] = [0, 0];
    let broken: string | undefined;
    const kernel = {
      get deadline() {
        return batch.deadline;
      },
      step(input: BatchInput, now: Instant, out: (readonly number[])[]) {
        if (input.kind === 'answered') batch.answered();
        if (input.kind === 'add' && batch.add(input.item, input.sizeBytes, now)) sizes.set(input.item, input.sizeBytes);
        for (let items = batch.take(now); items !== undefined; items = batch.take(now)) out.push(items);
      },
    };
    return {
      kernel: new KernelWithWork(kernel, TICK, (items: readonly number[]) => {
        const bytes = items.reduce((sum, item) => sum + (sizes.get(item) ?? 0), 0);
        if (items.length > itemsMax || (bytes > bytesMax && items.length > 1))
          broken ??= `a batch has ${items.length} items of ${bytes} bytes`;
        if (batch.inFlight > inFlightMax) broken ??= `${batch.inFlight} batches are in flight`;
        for (const item of items) {
          if (item <= last) broken ??= `item ${item} was sent after item ${last}`;
          last = item;
          sizes.delete(item);
        }
        return [{ ms: random(1_000), input: { kind: 'answered' } }];
      }),
      move() {
        count += 1;
        return { kind: 'add', item: count, sizeBytes: random(100) };
      },
      isLocal: () => true,
      broken: () => broken,
      unfinished: () =>
        sizes.size === 0 && batch.inFlight === 0 ? undefined : `items ${[...sizes.keys()]} were never sent`,
    };
  },
};

type WaitInput =
  | { readonly kind: 'add'; readonly id: number; readonly timeoutMs: number }
  | { readonly kind: 'answer'; readonly id: number; readonly from: string; readonly isGood: boolean }
  | { readonly kind: 'lost'; readonly from: string }
  | typeof TICK;
type WaitEffect = WaitEnd<number, string, string> | { readonly kind: 'asked'; readonly id: number };

/** Requests that need responses from two of three nodes. */
const requestWaitingList: KernelSubject<WaitInput, WaitEffect> = {
  open(random) {
    const nodes = ['a', 'b', 'c'];
    const list = new RequestWaitingList<number, string, string>({ waitingMax: 5 });
    const waiting = new Map<number, number>();
    let count = 0;
    let broken: string | undefined;
    return {
      kernel: {
        get deadline() {
          return list.deadline;
        },
        step(input, now, out: WaitEffect[]) {
          const ends: WaitEnd<number, string, string>[] = [];
          if (input.kind === 'add') {
            if (!list.add(input.id, QuorumOf.majority(nodes), input.timeoutMs, now)) return;
            waiting.set(input.id, now + input.timeoutMs);
            out.push({ kind: 'asked', id: input.id });
          } else if (input.kind === 'answer') list.answer(input.id, input.from, input.isGood, `${input.id}`, ends);
          else if (input.kind === 'lost') list.lost(input.from, ends);
          else list.tick(now, ends);
          for (const { kind, id, answers } of ends) {
            const until = waiting.get(id);
            if (!waiting.delete(id)) broken ??= `request ${id} completed twice`;
            const good = new Set(answers.filter(({ isGood }) => isGood).map(({ from }) => from)).size;
            const bad = new Set(answers.filter(({ isGood }) => !isGood).map(({ from }) => from)).size;
            const isRight =
              kind === 'met' ? good === 2 : kind === 'impossible' ? bad === 2 : until !== undefined && now >= until;
            if (!isRight)
              broken ??= `request ${id} completed as ${kind} after ${good} positive and ${bad} negative responses`;
          }
        },
      },
      move() {
        if (random(10) === 0) return { kind: 'lost', from: nodes[random(3)]! };
        count += 1;
        return { kind: 'add', id: count, timeoutMs: 1 + random(3_000) };
      },
      answer: ({ kind, id }) =>
        kind === 'asked' ? nodes.map((from) => ({ kind: 'answer', id, from, isGood: random(3) > 0 })) : [],
      broken: () => broken,
      unfinished: () => (waiting.size === 0 ? undefined : `requests ${[...waiting.keys()]} did not complete`),
    };
  },
};

/**
 * Three consecutive connections. Bytes arrive in fragments, responses complete in any order, and some connections drop.
 */
const singleSocketChannel: Trial = (random) => {
  const ends = new Map<number, string>();
  let count = 0;
  let broken: string | undefined;
  for (let connection = 0; connection < 3; connection++) {
    const asking = new AskingChannel<number>({ windowMax: 1 + random(4), queuedMax: 6 });
    const answering = new AnsweringChannel({ order: random(2) === 0 ? 'as-asked' : 'as-ready' });
    const lines: { readonly to: 'asks' | 'answers'; bytes: Uint8Array }[] = [];
    const requests: (AnsweringEffect & { kind: 'request' })[] = [];
    const open = new Set<number>();
    const end = (effects: readonly AskingEffect<number>[]): void => {
      for (const effect of effects) {
        if (effect.kind === 'broken') broken ??= `the channel is broken: ${effect.why}`;
        else {
          if (!open.delete(effect.tag)) broken ??= `request ${effect.tag} completed twice`;
          if (effect.kind === 'answered' && new TextDecoder().decode(effect.payload) !== `answer ${effect.tag}`)
            broken ??= `request ${effect.tag} received the wrong response "${new TextDecoder().decode(effect.payload)}"`;
          ends.set(effect.tag, effect.kind === 'lost' ? effect.outcome : 'answered');
          if (
            effect.kind === 'lost' &&
            effect.outcome === 'not-applied' &&
            requests.some(({ payload }) => `${payload}` === `${effect.tag}`)
          )
            broken ??= `request ${effect.tag} was delivered but reported as not applied`;
        }
      }
    };
    const isCut = random(2) === 0;
    for (let i = 0; broken === undefined && (i < 40 || (!isCut && open.size > 0 && i < 2_000)); i++) {
      if (i < 40 && random(2) === 0) {
        count += 1;
        if (asking.ask(count, new TextEncoder().encode(`${count}`))) open.add(count);
      }
      const request = requests[random(requests.length + 1)];
      if (request !== undefined) {
        requests.splice(requests.indexOf(request), 1);
        answering.answer(
          request.request,
          new TextEncoder().encode(`answer ${new TextDecoder().decode(request.payload)}`),
        );
      }
      for (const [to, bytes] of [
        ['answers', asking.flush()],
        ['asks', answering.flush()],
      ] as const)
        if (bytes !== undefined) lines.push({ to, bytes });
      for (const to of ['asks', 'answers'] as const) {
        const line = lines.find((each) => each.to === to);
        if (line === undefined) continue;
        const piece = line.bytes.slice(0, 1 + random(line.bytes.length));
        line.bytes = line.bytes.slice(piece.length);
        if (line.bytes.length === 0) lines.splice(lines.indexOf(line), 1);
        const asked: AnsweringEffect[] = [];
        const answered: AskingEffect<number>[] = [];
        if (to === 'answers') answering.receive(piece, asked);
        else asking.receive(piece, answered);
        for (const effect of asked) {
          if (effect.kind === 'request') requests.push({ ...effect, payload: effect.payload.slice() });
          else broken ??= effect.why;
        }
        end(answered);
      }
    }
    const lost: AskingEffect<number>[] = [];
    if (!isCut && open.size > 0) broken ??= `requests ${[...open]} have not been answered`;
    asking.closed(lost);
    asking.closed(lost);
    end(lost);
    if (open.size > 0) broken ??= `requests ${[...open]} did not complete when their connection closed`;
  }
  return broken;
};

export const channels = {
  'request batch': trial(requestBatch),
  'request waiting list': trial(requestWaitingList),
  'single-socket channel': singleSocketChannel,
};
