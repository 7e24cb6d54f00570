/** DBOS is loaded on demand, so the types describe only what the benchmarks use. */
import { createRequire } from 'node:module';

export type Run<Input> = (input: Input) => Promise<unknown>;

export interface Dbos {
  setConfig(config: object): void;
  launch(): Promise<void>;
  registerWorkflow<Input>(run: Run<Input>, config: { name: string }): Run<Input>;
  startWorkflow<Input>(run: Run<Input>, params?: object): (input: Input) => Promise<{ getResult(): Promise<unknown> }>;
  runStep(step: () => Promise<unknown>, config: { name: string }): Promise<unknown>;
  writeStream(key: string, value: unknown): Promise<void>;
  readStream(id: string, key: string): AsyncIterable<number>;
  recv(topic: string, timeoutSeconds: number): Promise<unknown>;
  send(id: string, message: unknown, topic: string): Promise<void>;
}

export const loadDbos = (): Dbos => createRequire(import.meta.url)('@dbos-inc/dbos-sdk').DBOS;

/** Call it after all workflows are registered. */
export function launchDbos(dbos: Dbos, url: string, isWorker: boolean): Promise<void> {
  dbos.setConfig({
    name: 'bench',
    systemDatabaseUrl: url,
    executorID: isWorker ? 'worker' : 'sender',
    systemDatabasePoolSize: 10,
    runAdminServer: false,
    enableOTLP: false,
    logLevel: 'error',
  });
  return dbos.launch();
}
