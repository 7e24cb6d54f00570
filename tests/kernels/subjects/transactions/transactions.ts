import { Instant, type KernelSubject } from '@quorate/patterns/base';
import {
  IdempotencyKeys,
  IdempotentReceiver,
  Outbox,
  OutboxRelay,
  type OutboxRelayEffect,
  type OutboxRelayInput,
} from '@quorate/patterns/transactions';
import { type Trial, trial } from '../../trial.ts';
import { commit } from './commit.ts';

/** Messages for three customers. The receiver accepts all but the poison messages. */
const outboxRelay: KernelSubject<OutboxRelayInput<number>, OutboxRelayEffect<number>> = {
  open(random) {
    const outbox = new Outbox<number>();
    const whenPoisoned = random(2) === 0 ? 'hold-key' : 'skip';
    const kernel = new OutboxRelay<number>({
      sendMs: 1_000,
      sendingMax: 1 + random(3),
      attemptsMax: 1e6,
      whenPoisoned,
    });
    const last = new Map<string, number>();
    const received = new Set<number>();
    const poison = new Set<number>();
    let broken: string | undefined;
    let hasStarted = false;
    let count = 0;
    return {
      kernel,
      move() {
        if (!hasStarted) {
          hasStarted = true;
          return { kind: 'start', acknowledgedTo: 0 };
        }
        count += 1;
        if (random(10) === 0) poison.add(count);
        outbox.append(`customer ${random(3)}`, count);
        return { kind: 'stored' };
      },
      isLocal: ({ kind }) => kind !== 'send',
      answer(effect) {
        switch (effect.kind) {
          case 'read':
            return [{ kind: 'entries', entries: outbox.after(effect.after, effect.limit), id: effect.id }];
          case 'send': {
            const { entry, attempt } = effect;
            const { position, key, message } = entry;
            if (poison.has(message)) return [{ kind: 'failed', position, isPoison: true, why: 'unreadable', attempt }];
            if (!received.has(message) && message < (last.get(key) ?? 0))
              broken ??= `message ${message} of ${key} came after a later one`;
            last.set(key, Math.max(message, last.get(key) ?? 0));
            received.add(message);
            return [{ kind: 'delivered', position }];
          }
          case 'acknowledge':
            outbox.acknowledge(effect.position);
            return [];
          case 'park': {
            const { position, holdsKey, why } = effect;
            return [{ kind: 'parked', position, isDone: outbox.park(position, holdsKey, why) }];
          }
        }
      },
      broken: () => broken,
      unfinished: () =>
        received.size + outbox.parkedSize === count && outbox.size === 0
          ? undefined
          : `${received.size} of ${count} messages were received, ${outbox.parkedSize} were dead-lettered, and ${outbox.size} remain`,
    };
  },
};

type KeyInput =
  | { readonly kind: 'request'; readonly key: string }
  | { readonly kind: 'done' | 'undone'; readonly key: string; readonly ticket: number }
  | { readonly kind: 'tick' };

/** Senders retry every second until they get a response. Workers are slow, and some fail. */
const idempotencyKeys: KernelSubject<KeyInput, { readonly key: string; readonly ticket: number }> = {
  open(random) {
    const keepMs = 20_000;
    const table = new IdempotencyKeys<string>({ keysMax: 3, keepMs, abandonMs: 2_000 });
    const carriedOut = new Map<string, number>();
    const asking = new Set<string>();
    let askAt = 0;
    let broken: string | undefined;
    return {
      kernel: {
        get deadline() {
          const { deadline = Instant.of(Number.POSITIVE_INFINITY) } = table;
          return asking.size > 0 ? Instant.of(Math.min(askAt, deadline)) : table.deadline;
        },
        step(input, now, out) {
          if (input.kind === 'undone') table.release(input.key, input.ticket);
          else if (input.kind === 'done') {
            const { key, ticket } = input;
            if (!table.record(key, ticket, `answer ${key}`, now)) return;
            const before = carriedOut.get(key);
            if (before !== undefined && now < before + keepMs)
              broken ??= `request ${key} was executed at ${before} and again at ${now}`;
            carriedOut.set(key, now);
          } else {
            table.expire(now);
            if (input.kind === 'request') asking.add(input.key);
            else if (now >= askAt) askAt = now + 1_000;
            else return;
            for (const key of input.kind === 'request' ? [input.key] : asking) {
              const verdict = table.receive(key, `request ${key}`, now);
              if (verdict.kind === 'new') out.push({ key, ticket: verdict.ticket });
              if (verdict.kind !== 'replay') continue;
              asking.delete(key);
              if (verdict.reply !== `answer ${key}`)
                broken ??= `request ${key} received the wrong response ${verdict.reply}`;
            }
          }
        },
      },
      move: () => ({ kind: 'request', key: `${random(5)}` }),
      answer: ({ key, ticket }) => [{ kind: random(4) === 0 ? 'undone' : 'done', key, ticket }],
      broken: () => broken,
      unfinished: () => (asking.size === 0 ? undefined : `requests ${[...asking]} received no response`),
    };
  },
};

/** Requests from two sessions, duplicated and reordered. Some have invalid sequence numbers, such as 0 or NaN. */
const idempotentReceiver: Trial = (random) => {
  const receiver = new IdempotentReceiver<{ readonly to: string }>({ windowMax: 8, sessionsMax: 3, weightMax: 20 });
  const carriedOut = new Map<string, unknown>();
  const acknowledged = [0, 0];
  for (const session of [1, 2]) receiver.open(session);
  for (let i = 0; i < 60; i++) {
    const session = 1 + random(2);
    const below = acknowledged[session - 1]!;
    const sequence = random(8) === 0 ? [0, -1, 0.5, Number.NaN, 2 ** 53][random(5)]! : below + random(12);
    const id = `request ${sequence} of session ${session}`;
    let reception: unknown;
    try {
      reception = receiver.receive(session, sequence, below);
    } catch (error) {
      if (Number.isSafeInteger(sequence) && sequence >= 1) return `${id} is valid but was rejected: ${error}`;
      if (!/the number of a request|are numbered/.test(`${error}`))
        return `the error for ${id} does not mention the sequence number: ${error}`;
      continue;
    }
    if (reception === 'new') {
      if (carriedOut.has(id)) return `${id} was executed twice`;
      const reply = { to: id };
      carriedOut.set(id, reply);
      receiver.record(session, sequence, reply);
    } else if (
      typeof reception === 'object'
        ? reception !== carriedOut.get(id)
        : !carriedOut.has(id) && reception === 'acknowledged'
    )
      return `${id} received a response that does not match its execution: ${JSON.stringify(reception)}`;
    if (random(4) === 0 && carriedOut.has(`request ${below + 1} of session ${session}`))
      acknowledged[session - 1] = below + 1;
  }
  return undefined;
};

/** Compares an outbox with a model of two lists: pending messages and dead letters. */
const outbox: Trial = (random) => {
  const options = { entriesMax: 1 + random(6), parkedMax: 1 + random(6) };
  let box = new Outbox<number>(options);
  let waiting: { key: string; message: number; position: number }[] = [];
  const deadLetters = new Map<string, { isHeld: boolean; later: number; messages: number[] }>();
  const count = (what: 'messages' | 'later'): number =>
    [...deadLetters.values()].reduce((sum, each) => sum + (what === 'later' ? each.later : each.messages.length), 0);
  for (let i = 1; i <= 80; i++) {
    const key = 'abc'[random(3)]!;
    const parked = deadLetters.get(key);
    switch (random(8)) {
      case 0: {
        const position = waiting[random(waiting.length + 1)]?.position ?? 0;
        if (random(4) === 0) box.acknowledge(position);
        if (box.acknowledgedTo >= position) waiting = waiting.filter((each) => each.position > position);
        break;
      }
      case 1: {
        const poison = waiting[random(waiting.length)];
        if (poison === undefined) break;
        const holdsKey = random(2) === 0;
        const isRefused = count('messages') - count('later') >= options.parkedMax;
        if (box.park(poison.position, holdsKey, 'poison') === isRefused)
          return `park ${isRefused ? 'succeeded although the dead letters are full' : 'failed although there is room'}`;
        if (isRefused) break;
        const goes = (each: typeof poison): boolean =>
          each === poison || (holdsKey && each.key === poison.key && each.position > poison.position);
        const { isHeld = false, later = 0, messages = [] } = deadLetters.get(poison.key) ?? {};
        const more = waiting.filter(goes).map(({ message }) => message);
        deadLetters.set(poison.key, { isHeld: isHeld || holdsKey, later, messages: [...messages, ...more] });
        waiting = waiting.filter((each) => !goes(each));
        break;
      }
      case 2:
        if (random(2) === 0) {
          if (box.discardParked(key) !== (parked?.messages.length ?? 0))
            return 'discardParked returned the wrong count';
        } else {
          if (box.unpark(key) !== (parked?.messages.length ?? 0)) return 'unpark returned the wrong count';
          const after = box.after(waiting.at(-1)?.position ?? 0, 1e6);
          for (const { position, message } of after) waiting.push({ key, position, message });
          if (after.map(({ message }) => message).join() !== (parked?.messages ?? []).join())
            return `${parked?.messages} were dead-lettered, but ${after.map(({ message }) => message)} were requeued`;
        }
        deadLetters.delete(key);
        break;
      case 3: {
        const frozen = structuredClone(box.freeze());
        box = new Outbox<number>(options);
        box.load(frozen);
        break;
      }
      default: {
        const isFull = parked?.isHeld
          ? waiting.length + count('messages') >= options.entriesMax + options.parkedMax
          : waiting.length >= options.entriesMax;
        const entry = box.append(key, i);
        if ((entry === undefined) !== isFull)
          return `an append was ${isFull ? 'accepted' : 'rejected'} with ${waiting.length} of ${options.entriesMax} messages pending`;
        if (entry === undefined) break;
        if (!parked?.isHeld) waiting.push({ key, message: i, position: entry.position });
        else {
          parked.later += 1;
          parked.messages.push(i);
        }
      }
    }
    const left = box.after(0, 1e6).map(({ message }) => message);
    if (left.join() !== waiting.map(({ message }) => message).join() || box.size !== left.length)
      return `the pending messages are ${left}, expected ${waiting.map(({ message }) => message)}`;
    if (box.parkedSize !== count('messages')) return `parkedSize is ${box.parkedSize}, expected ${count('messages')}`;
  }
  return undefined;
};

export const transactions = {
  'outbox relay': trial(outboxRelay),
  outbox,
  'two-phase commit': trial(commit),
  'idempotency keys': trial(idempotencyKeys),
  'idempotent receiver': idempotentReceiver,
};
