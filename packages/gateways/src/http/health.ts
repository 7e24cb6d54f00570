/** Presents a node's health as a probe response and as metrics. */
import { type Core, coreHealthOf, type HealthProblem, type StoreHealth } from '@quorate/cluster/core';
import type { Metric } from '@quorate/env';

export function storesOf(core: Pick<Core, 'node' | 'status' | 'isCurrent'>): readonly StoreHealth[] {
  return core.node?.health().stores ?? [coreHealthOf(core.status, core.isCurrent)];
}

export function messagesOf(stores: readonly StoreHealth[], ...severities: HealthProblem['severity'][]): string[] {
  return stores.flatMap(({ problems }) =>
    problems.flatMap(({ severity, message }) => (severities.includes(severity) ? message : [])),
  );
}

/** A value that is unknown has no sample. */
export function healthMetrics(stores: readonly StoreHealth[]): Metric[] {
  const gauge = (name: string, help: string, measure: (store: StoreHealth) => number | null): Metric => ({
    name: `quorate_store_${name}`,
    help,
    type: 'gauge',
    samples: stores.flatMap((each) => {
      const value = measure(each);
      return value === null ? [] : { labels: { store: each.store }, value };
    }),
  });
  return [
    gauge('ready', '1 while the store is ready on this node, else 0.', (store) =>
      Number(messagesOf([store], 'not-ready').length === 0),
    ),
    gauge('used_bytes', 'Size of the store on this node.', ({ usedBytes }) => usedBytes),
    gauge('quota_bytes', 'Size at which the store refuses writes.', ({ quotaBytes }) => quotaBytes),
    {
      name: 'quorate_store_problem',
      help: '1 for each problem of a store on this node.',
      type: 'gauge',
      samples: stores.flatMap(({ store, problems }) =>
        problems.map(({ code, severity }) => ({ labels: { store, code, severity }, value: 1 })),
      ),
    },
  ];
}
