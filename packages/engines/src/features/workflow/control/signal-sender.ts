/** The sender's side of a signal: it validates the value, writes it to the run's inbox, and explains a refusal. */
import { heapSizeOf } from '@quorate/patterns/resilience';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { asUnknown, EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { comparesContent } from '../../../runtime/identity.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { checkName } from '../../../runtime/validation/arguments.ts';
import { validated, validateSynchronously } from '../../queue-jobs/schema.ts';
import { SchemaOutputs } from '../../queue-jobs/schema-output.ts';
import type { CheckedSchemas } from '../definition/contract.ts';
import type { Definition, WorkflowSignalOptions } from '../definition/options.ts';
import { schemaOf } from '../definition/schemas.ts';
import { committedRun } from '../storage/committed-starts.ts';
import { checkRepeatedSignal } from '../storage/first-signals.ts';
import { isKeyed, withFingerprint } from '../storage/format/generations.ts';
import { ANY_VERSION, jobIdOf, type Signal, storable, storableInput, storedLimits } from '../storage/format/run.ts';
import { checkTags } from '../storage/format/terms.ts';
import type { PostResult } from '../storage/inbox-writer.ts';
import type { RelayedSignal, RunStore } from '../storage/run-store.ts';
import { committedTwinsOf, signalRefusal } from '../storage/signal-relay.ts';
import { signalOrStart } from '../storage/start-with.ts';

/**
 * The key of an internal option that the signals of operators use. The option sets the signal's id, and names the only
 * `receive` call that may take the signal.
 */
export const ADDRESS: unique symbol = Symbol('address');

export interface Addressed {
  readonly [ADDRESS]?: Pick<Signal, 'id' | 'wait' | 'generation'>;
}

type Options = Omit<WorkflowSignalOptions, 'tx'> & Addressed;

export class SignalSender {
  readonly #store: RunStore;
  /** The workflow's schemas. Undefined if the sender has neither the workflow's code nor its contract. */
  readonly #schemas: CheckedSchemas | undefined;
  /** The workflow's version and limits. Undefined if the sender does not have the workflow's code. */
  readonly #definition: Definition | undefined;

  constructor(store: RunStore, known: Definition | CheckedSchemas | undefined) {
    this.#store = store;
    this.#schemas = known;
    this.#definition = known !== undefined && 'version' in known ? known : undefined;
  }

  /**
   * Sends a signal, and returns whether it was delivered. With `tx`, it returns undefined, because a worker delivers
   * the signal after the commit.
   */
  async signal(
    id: string,
    name: string,
    value: unknown,
    options: WorkflowSignalOptions<unknown>,
  ): Promise<boolean | undefined> {
    const signal = this.message(name, value, options);
    const { schema, signals } = this.#schemas ?? {};
    if (signal.start !== undefined) checkName(id, 'id');
    const valid = (signals ?? (signal.start && schema)) === undefined ? signal : await this.validated(signal);
    if (options.tx === undefined) return this.#send(id, valid, options);
    const { data, key } = this.#relayJob(id, signal, valid.value, options);
    await this.#store.signalQueue.add(data, { tx: options.tx, key });
    return undefined;
  }

  /** Validates a signal's value and its `startWith`. Returns the signal without the fields that its schema strips. */
  async validated(signal: Signal): Promise<Signal> {
    const outputs = this.#outputsOf(signal);
    const value = outputs ? await outputs.strip(signal.value, `the signal ${shown(signal.name)}`) : signal.value;
    const schema = this.#schemas?.schema;
    if (signal.start !== undefined && schema !== undefined)
      await validated(schema, storable('startWith', signal.start.input), 'startWith', 'workflow');
    return { ...signal, value };
  }

  signalWithin(tx: unknown, id: string, name: string, value: unknown, options: Options): void {
    const signal = this.message(name, value, options);
    const outputs = this.#outputsOf(signal);
    const stripped = outputs ? outputs.stripSynchronously(signal.value, `the signal ${shown(name)}`) : signal.value;
    if (signal.start !== undefined) checkName(id, 'id');
    if (signal.start !== undefined && this.#schemas?.schema !== undefined)
      validateSynchronously(this.#schemas.schema, storable('startWith', signal.start.input), 'startWith', 'workflow');
    this.#store.signalQueue.addWithin(tx, [this.#relayJob(id, signal, stripped, options)]);
  }

  message(name: string, value: unknown, options: Options): Signal {
    const { dedupeKey, ifRunning = false, startWith } = options;
    const { env, serverClock, hooks } = this.#store.context;
    comparesContent(options);
    if (typeof ifRunning !== 'boolean') throw invalid(`ifRunning must be true or false, not ${shown(ifRunning)}`);
    if (ifRunning && startWith !== undefined) throw invalid('set either ifRunning or startWith, not both');
    const tags = checkTags(options.tags);
    if (tags !== undefined && startWith === undefined)
      throw invalid('tags are those of a new run, so they need startWith');
    // The value and `startWith` share a record of the inbox, so the size limit applies to both together.
    if (startWith !== undefined) storableInput('the value of a signal together with startWith', [value, startWith]);
    return withFingerprint({
      kind: 'signal',
      id: dedupeKey === undefined ? randomId(env) : `key ${checkName(dedupeKey, 'dedupeKey')}`,
      name: checkName(name, 'the name of a signal'),
      value: storableInput('the value of a signal', value),
      atMs: Math.round(serverClock.now()),
      ...options[ADDRESS],
      ...(startWith !== undefined && {
        start: { input: storableInput('startWith', startWith), context: hooks.callerOf(options).context, tags },
      }),
    });
  }

  #outputsOf({ name }: Signal): SchemaOutputs | undefined {
    const schema = schemaOf(this.#schemas?.signals, name);
    return schema && new SchemaOutputs(this.#store.context.values, schema, 'workflow');
  }

  /** Like `deliver`, but counts the call in `pendingCalls`, and throws if too many calls are pending. */
  #send(id: string, signal: Signal, options: Options): Promise<boolean> {
    const size = heapSizeOf(signal.value) + heapSizeOf(signal.start?.input);
    return this.#store.context.pendingCalls.run(size, () => this.deliver(id, signal, options));
  }

  /**
   * A signal with a `dedupeKey` keeps its stripped fields, because the relay computes its fingerprint from the value.
   */
  #relayJob(id: string, signal: Signal, stripped: unknown, options: Options): { data: RelayedSignal; key: string } {
    const { whenUsed, ifRunning } = options;
    const message = isKeyed(signal) ? signal : { ...signal, value: stripped };
    return { data: { id, message, whenUsed, ifRunning }, key: jobIdOf(this.#store.workflow, id) };
  }

  /**
   * Delivers a signal. Returns false if `ifRunning` is set and the run does not exist or its function has ended. The
   * caller must count the call in `pendingCalls`.
   */
  async deliver(id: string, signal: Signal, options: Options, isFirst: boolean = true): Promise<boolean> {
    const store = this.#store;
    if (await this.#post(id, signal, options)) return true;
    const mayBeFromSql = isFirst && signal.start === undefined && store.port.hasIntake === true;
    if (options.ifRunning && !mayBeFromSql) return false;
    const job = await committedRun(store, jobIdOf(store.workflow, id), this.#schemas?.schema);
    if (job !== undefined && mayBeFromSql) return this.deliver(id, signal, options, false);
    if (options.ifRunning) return false;
    throw signalRefusal(store.workflow, id, job);
  }

  async #write(id: string, signal: Signal): Promise<PostResult> {
    const [store, limits] = [this.#store, this.#definition];
    const jobId = jobIdOf(store.workflow, id);
    const result = await store.signal(jobId, signal, limits, { behind: committedTwinsOf(store, jobId, signal) });
    if (result !== 'ended' || signal.start === undefined) return result;
    const code = () => ({ version: limits?.version ?? ANY_VERSION, limits: limits && storedLimits(limits) });
    const job = () => committedRun(store, jobId, this.#schemas?.schema);
    // `signalOrStart` makes several writes. If one fails with a transient error, an earlier one may already have been
    // applied. So report the outcome as unknown.
    return signalOrStart(store, { id, signal, limits, code, job }).catch((error: unknown) => {
      throw error instanceof EngineError && isTransient(error) ? asUnknown(error) : error;
    });
  }

  /**
   * Writes the signal to the inbox. Returns true if it is stored or repeats a stored signal, and false if the run does
   * not exist or its function has ended.
   */
  async #post(id: string, signal: Signal, options: Options): Promise<boolean> {
    const store = this.#store;
    const { serverClock } = store.context;
    const jobId = jobIdOf(store.workflow, id);
    // A run orders its messages and timeouts by time, so the signal gets the backend's time instead of the sender's.
    await serverClock.refresh();
    const message = { ...signal, atMs: Math.round(serverClock.now()) };
    const [sent, isRepeat] = await store.send(async (again) => [await this.#write(id, message), again] as const);
    const isStored = sent === 'stored' || sent === 'stuck';
    const compares = isKeyed(signal) && comparesContent(options);
    const mayBeKnown = !isStored && (isRepeat || isKeyed(signal));
    const find = async () => {
      const found = await store.firstSignals.find(jobId, message);
      return found && { fingerprint: compares ? found.fingerprint() : undefined };
    };
    const first = compares || mayBeKnown ? await store.send(find, isStored || isRepeat) : undefined;
    checkRepeatedSignal(store.workflow, id, signal, first?.fingerprint);
    if (isStored || first !== undefined) return true;
    if (sent === 'ended') return false;
    throw signalRefusal(store.workflow, id, 'full');
  }
}
