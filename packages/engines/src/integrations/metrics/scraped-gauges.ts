import { Gauge, type Registry } from 'prom-client';

/** Gauges that are read from the backend at each scrape. If that fails, their series are absent. */
export class ScrapedGauges<T> implements Disposable {
  readonly #registry: Registry;
  readonly #read: () => Promise<T>;
  readonly #names: string[] = [];
  /** The gauges of one scrape are collected concurrently, and share one read. */
  #reading: Promise<T | undefined> | undefined;

  constructor(registry: Registry, read: () => Promise<T>) {
    this.#registry = registry;
    this.#read = read;
  }

  readonly define = (
    name: string,
    help: string,
    labelNames: string[],
    fill: (gauge: Gauge, found: T) => void,
  ): void => {
    const collect = async (): Promise<void> => {
      const found = await this.#readOnce();
      gauge.reset();
      if (found !== undefined) fill(gauge, found);
    };
    const gauge: Gauge = new Gauge({ name, help, labelNames, registers: [this.#registry], collect });
    this.#names.push(name);
  };

  #readOnce(): Promise<T | undefined> {
    this.#reading ??= this.#read()
      .catch(() => undefined)
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  [Symbol.dispose](): void {
    for (const name of this.#names.splice(0)) this.#registry.removeSingleMetric(name);
  }
}
