/**
 * Checks the rule of docs/start/concepts.md: each acknowledged input has taken effect, is pending, has failed visibly, or
 * was discarded by a stated decision. It accepts a discard only where the decision applies.
 */
import type { Problem } from '@quorate/engines';
import type { Setting } from './application.fixture.ts';
import { targetOf } from './calls.fixture.ts';
import type { Inventory, Sighting } from './inventory.fixture.ts';
import { OUTAGE, type Sending } from './ledger.fixture.ts';

export interface Verdict {
  readonly faults: readonly string[];
  /** The states and reasons that the tokens were found in, which show that the trials are not idle. */
  readonly findings: readonly string[];
}

export interface Evidence {
  readonly setting: Pick<Setting, 'shape' | 'ledger'>;
  readonly inventory: Inventory;
  readonly problems: readonly Problem[];
  /** Whether all dependencies are up, and an operator has redriven everything. Nothing may then be left pending. */
  readonly isRepaired: boolean;
}

const FAILURES: readonly Problem['kind'][] = ['dead-letters', 'stuck', 'failed'];

export function verdictOn(evidence: Evidence): Verdict {
  const checker = new Checker(evidence);
  const { ledger } = evidence.setting;
  for (const sending of ledger.sendings.values()) checker.checkInput(sending);
  for (const token of ledger.ticks) if (!checker.isFound(token)) checker.faults.push(`${token} has vanished`);
  checker.checkParcels();
  return checker;
}

class Checker implements Verdict {
  readonly faults: string[] = [];
  readonly findings: string[] = [];
  readonly #evidence: Evidence;
  readonly #sightings: Map<string, Sighting[]>;

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
    this.#sightings = Map.groupBy(evidence.inventory.sightings, ({ token }) => token);
  }

  get #ledger(): Setting['ledger'] {
    return this.#evidence.setting.ledger;
  }

  checkInput(sending: Sending): void {
    const { input, acknowledgedAt } = sending;
    this.#checkRepeats(sending);
    if (acknowledgedAt === undefined) return;
    const decision = this.#ledger.discarded.get(input.token);
    if (decision !== undefined) return void this.findings.push(`discarded: ${decision}`);
    const refusal = this.#sightings
      .get(input.token)
      ?.find((each) => each.state === 'failed' && each.holder === 'intake');
    if (refusal !== undefined && input.kind !== 'start' && this.#isAwaited(sending))
      this.faults.push(`${input.token} was refused, although its run had been started and waits: ${refusal.error}`);
    if (this.isFound(input.token)) return;
    const reason = this.#reasonToBeAbsent(sending);
    if (reason === undefined) this.faults.push(`${input.token} has vanished`);
    else this.findings.push(reason);
  }

  /** Returns whether the token has taken effect or is listed. Adds a fault if it is listed wrongly. */
  isFound(token: string): boolean {
    if (this.#ledger.effectsOf(token) > 0) {
      this.findings.push('effect');
      return true;
    }
    const sightings = this.#sightings.get(token) ?? [];
    for (const sighting of sightings) {
      this.findings.push(`${sighting.state}: ${sighting.holder}`);
      const fault = this.#faultOf(sighting);
      if (fault !== undefined) this.faults.push(`${token} in ${sighting.place} ${fault}`);
    }
    return sightings.length > 0;
  }

  /** A run that has completed has shipped its parcel, also if a child does that. */
  checkParcels(): void {
    for (const [place, { state, input }] of this.#evidence.inventory.runs)
      if (place.startsWith('orders/') && state === 'completed' && this.#ledger.effectsOf(`parcel of ${input}`) === 0)
        this.faults.push(`${place} has completed without its parcel`);
  }

  #faultOf({ token, state, holder, error, problem }: Sighting): string | undefined {
    const { problems, isRepaired } = this.#evidence;
    // A digest that has no item yet waits for one, and its function never receives a note.
    const waitsForInput = holder === 'inbox' && this.#ledger.sendings.get(token)?.input.kind === 'note';
    if (state === 'pending') return isRepaired && !waitsForInput ? 'is still pending' : undefined;
    if (state === 'discarded') return undefined;
    if (!error) return 'has failed without an error';
    // The manual lets the application handle dead events, and has no redrive for them.
    if (isRepaired && error.includes(OUTAGE) && holder !== 'dead events') return 'was not repaired by a redrive';
    const reports = ({ feature, name, kind }: Problem): boolean =>
      feature === problem?.feature && name === problem.name && FAILURES.includes(kind);
    return problems.some(reports) ? undefined : `has failed, but no problem reports that: ${error}`;
  }

  /** A step may be repeated, but only with the same idempotency key. */
  #checkRepeats({ input }: Sending): void {
    const { deleted, discarded } = this.#ledger;
    const effects = this.#ledger.effectsOf(input.token);
    if (effects <= 1 || discarded.has(input.token)) return;
    if (!('id' in input && deleted.has(`${targetOf(input)}/${input.id}`)))
      this.faults.push(`${input.token} has taken effect ${effects} times`);
  }

  /** Returns what the application has stated that accounts for a token that is listed nowhere. */
  #reasonToBeAbsent(sending: Sending): string | undefined {
    const { input, sentAt } = sending;
    const { triggersFrom } = this.#evidence.setting.shape;
    if (typeof input.via === 'object' && triggersFrom === undefined && sentAt < this.#ledger.triggersSince!)
      return 'discarded: starting point';
    const rivals = [...this.#ledger.sendings.values()].filter(
      (each) => each !== sending && each.input.kind === input.kind,
    );
    switch (input.kind) {
      case 'job':
      case 'start':
        if (input.ignoresUsed && rivals.some((rival) => 'id' in rival.input && rival.input.id === input.id))
          return 'discarded: whenUsed';
        return rivals.some((rival) => this.#supersedes(rival, sending)) ? 'discarded: debounce' : undefined;
      case 'signal':
        return input.ifRunning && !this.#isAwaited(sending) ? 'discarded: ifRunning' : undefined;
      case 'payment':
        return this.#isAwaited(sending) ? undefined : 'discarded: no run waits for it';
      case 'cancel':
        return this.#isAwaited(sending) ? undefined : 'effect';
      case 'message': {
        const { waiting, heldKeys } = this.#evidence.inventory.outbox;
        return !this.#evidence.isRepaired && waiting > 0 && heldKeys.includes(input.key)
          ? 'pending: outbox'
          : undefined;
      }
      default:
        return undefined;
    }
  }

  /** Whether `rival` may have replaced the payload of a debounced job, and is itself accounted for. */
  #supersedes(rival: Sending, sending: Sending): boolean {
    const [later, earlier] = [rival.input, sending.input];
    if (later.kind !== 'job' || earlier.kind !== 'job') return false;
    if (later.debounce === undefined || later.debounce !== earlier.debounce) return false;
    // A trigger adds its job at some time after the acknowledgement of its event.
    if (typeof later.via !== 'object' && rival.settledAt < sending.sentAt) return false;
    return this.#ledger.effectsOf(later.token) > 0 || this.#sightings.has(later.token);
  }

  /** Whether the input is for a run that was started before it was sent, and that has been unfinished ever since. */
  #isAwaited({ input, sentAt }: Sending): boolean {
    if (!('id' in input) || targetOf(input) !== 'orders') return false;
    const place = `orders/${input.id}`;
    const run = this.#evidence.inventory.runs.get(place);
    if (run?.state !== 'waiting' || run.redrivenAt.length > 0) return false;
    if (this.#ledger.deleted.has(place) || this.#ledger.hasReorderedTriggers) return false;
    const start = this.#ledger.sendings.get(run.input as string)!;
    // Only events wait for a trigger's start.
    if (typeof start.input.via === 'object' && typeof input.via !== 'object' && input.kind !== 'payment') return false;
    return start.acknowledgedAt !== undefined && start.acknowledgedAt < sentAt;
  }
}
