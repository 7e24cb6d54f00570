/**
 * `quorate bench`: a simple load generator. It deletes the keys that it writes, but their history remains until the
 * next compaction.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Client, CoreError } from '@quorate/cluster/client';
import { Command, InvalidArgumentError } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { Progress } from '../support/terminal.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { type ClientFlags, endpointsOption, timeoutOption, withClients } from '../support/with-client.ts';
import { Latencies, type LatencySummary } from './bench-latencies.ts';

export interface Load {
  /** Number of connections. */
  readonly clients: number;
  /** Concurrent requests per connection. */
  readonly inFlight: number;
  readonly seconds: number;
  readonly valueBytes: number;
  /** Fraction of requests that are linearizable reads, from 0 to 1. */
  readonly reads: number;
}

export interface LoadReport extends Load {
  /** The measured duration of the run. */
  readonly elapsedSeconds: number;
  readonly perSecond: number;
  readonly writes: LatencySummary;
  readonly readLatencies: LatencySummary;
  /** Number of failed requests by error code. */
  readonly errors: Readonly<Record<string, number>>;
}

const KEYS = 1000;
/** Pause after an error, so that immediate rejections do not cause a busy loop. */
const AFTER_ERROR_MS = 100;

function fraction(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && value >= 0 && value <= 1) return value;
  throw new InvalidArgumentError('expected a fraction from 0 to 1.');
}

export function benchCommand(): Command {
  return withTlsOptions(new Command('bench'))
    .description('measure the throughput and latency of a running cluster; deletes its keys afterwards')
    .addOption(endpointsOption())
    .addOption(timeoutOption())
    .option('--clients <count>', 'number of connections', wholeNumber(1, 1000), 1)
    .option('--in-flight <count>', 'concurrent requests per client', wholeNumber(1, 4096), 100)
    .option('--seconds <count>', 'duration of the run', wholeNumber(1, 86_400), 10)
    .option('--value-bytes <count>', 'size of each value in bytes', wholeNumber(0, 1024 * 1024), 256)
    .option('--reads <share>', 'fraction of requests that are linearizable reads, from 0 to 1', fraction, 0)
    .option('--json', 'print the result as JSON', false)
    .action(async ({ json, ...flags }: ClientFlags & Load & { json: boolean }) => {
      process.exitCode = await withClients(flags, flags.clients, async (clients, signal) => {
        const { clients: count, inFlight, seconds, valueBytes, reads } = flags;
        const report = await run(clients, { clients: count, inFlight, seconds, valueBytes, reads }, signal);
        process.stdout.write(json ? `${JSON.stringify(report, null, 2)}\n` : table(report));
        if (signal.aborted) return 130;
        return Object.keys(report.errors).length === 0 ? 0 : 1;
      });
    });
}

async function run(clients: readonly Client[], load: Load, signal: AbortSignal): Promise<LoadReport> {
  const prefix = `quorate-bench/${process.pid}-${Date.now().toString(36)}/`;
  const keys = Array.from({ length: KEYS }, (_, i) => `${prefix}${i}`);
  const first = clients[0]!;
  try {
    const value = new Uint8Array(load.valueBytes).fill(0x78);
    if (load.reads > 0) await Promise.all(keys.map((key) => first.put(key, value)));
    return await new Run(load, keys, value, signal).report(clients);
  } finally {
    await first.delete({ prefix });
  }
}

class Run {
  readonly #load: Load;
  readonly #keys: readonly string[];
  readonly #value: Uint8Array;
  readonly #signal: AbortSignal;
  readonly #writes = new Latencies();
  readonly #reads = new Latencies();
  readonly #errors: Record<string, number> = {};
  #started = 0;

  constructor(load: Load, keys: readonly string[], value: Uint8Array, signal: AbortSignal) {
    this.#load = load;
    this.#keys = keys;
    this.#value = value;
    this.#signal = signal;
  }

  async report(clients: readonly Client[]): Promise<LoadReport> {
    const began = performance.now();
    const end = began + this.#load.seconds * 1000;
    const { inFlight } = this.#load;
    using progress = new Progress();
    const show = (): void => {
      const seconds = Math.round((performance.now() - began) / 1000);
      progress.show(() => `${seconds} of ${this.#load.seconds} s, ${this.#started} requests`);
    };
    const timer = setInterval(show, 1000);
    const workers = clients.flatMap((client) => Array.from({ length: inFlight }, () => this.#work(client, end)));
    await Promise.all(workers).finally(() => clearInterval(timer));
    const elapsedSeconds = (performance.now() - began) / 1000;
    const [writes, reads] = [this.#writes.summary, this.#reads.summary];
    const perSecond = Math.round((writes.count + reads.count) / elapsedSeconds);
    return { ...this.#load, elapsedSeconds, perSecond, writes, readLatencies: reads, errors: this.#errors };
  }

  async #work(client: Client, end: number): Promise<void> {
    while (!this.#signal.aborted) {
      const before = performance.now();
      if (before >= end) return;
      const key = this.#keys[this.#started++ % KEYS]!;
      const isRead = Math.random() < this.#load.reads;
      try {
        await (isRead ? client.get(key) : client.put(key, this.#value));
        (isRead ? this.#reads : this.#writes).note(performance.now() - before);
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        this.#errors[error.code] = (this.#errors[error.code] ?? 0) + 1;
        await pause(AFTER_ERROR_MS);
      }
    }
  }
}

function table(report: LoadReport): string {
  const { clients, inFlight, valueBytes, elapsedSeconds, perSecond, writes, readLatencies, errors } = report;
  const lines = [
    `${clients} clients × ${inFlight} in flight, values of ${valueBytes} bytes, ${elapsedSeconds.toFixed(1)} s`,
    `${perSecond.toLocaleString('en-US')} requests/s`,
  ];
  for (const [name, one] of [
    ['writes', writes],
    ['reads', readLatencies],
  ] as const) {
    if (one.count === 0) continue;
    const { p50Ms, p90Ms, p99Ms, maxMs } = one;
    const shown = [p50Ms, p90Ms, p99Ms, maxMs].map((ms) => ms.toFixed(2));
    lines.push(`${name}  ${one.count}  p50 ${shown[0]} ms  p90 ${shown[1]} ms  p99 ${shown[2]} ms  max ${shown[3]} ms`);
  }
  const failed = Object.entries(errors).map(([code, count]) => `${count} ${code}`);
  lines.push(`errors  ${failed.join(', ') || 'none'}`);
  return `${lines.join('\n')}\n`;
}
