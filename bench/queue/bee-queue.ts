/** bee-queue, without the events and the copies of jobs that cost it throughput. */
import { requirePeer } from '../peers.ts';

export const BEE_QUEUE = 'bee-queue@2.0.0';

interface Job {
  save(): Promise<unknown>;
}

interface Queue<Data> {
  ready(): Promise<unknown>;
  createJob(data: Data): Job;
  saveAll(jobs: readonly Job[]): Promise<unknown>;
  process(concurrency: number, handle: (job: { data: Data }) => Promise<void>): void;
  checkHealth(): Promise<{ active: number }>;
  close(): Promise<void>;
}

export interface BeeQueueClient<Data> {
  add(job: { readonly data: Data }): Promise<unknown>;
  addMany(jobs: readonly { readonly data: Data }[]): Promise<unknown>;
  work(handle: (data: Data) => void): Promise<unknown>;
  hasRunning(): Promise<boolean>;
  close(): Promise<unknown>;
}

export async function openBeeQueue<Data>(port: number): Promise<BeeQueueClient<Data>> {
  const BeeQueue = requirePeer<new (name: string, settings: object) => Queue<Data>>('bee-queue');
  const queue = new BeeQueue('bench', {
    redis: { host: '127.0.0.1', port },
    getEvents: false,
    sendEvents: false,
    storeJobs: false,
    removeOnSuccess: true,
  });
  await queue.ready();
  return {
    add: ({ data }) => queue.createJob(data).save(),
    addMany: (jobs) => queue.saveAll(jobs.map(({ data }) => queue.createJob(data))),
    work: async (handle) => queue.process(100, async ({ data }) => handle(data)),
    hasRunning: async () => (await queue.checkHealth()).active > 0,
    close: () => queue.close(),
  };
}
