/** Compares service discovery, the proxy and `mesh.fetch` with their peers. Every server listens on loopback. */
import { type Figure, table } from '../core/report.ts';
import { measureDns } from './dns.ts';
import { measureFetch } from './fetch.ts';
import type { GroupOptions, Print } from './group.ts';
import { measureHealth } from './health.ts';
import { measureProxy } from './proxy.ts';

const GROUPS: Readonly<Record<string, (options: GroupOptions, print: Print) => Promise<readonly Figure[]>>> = {
  proxy: measureProxy,
  fetch: measureFetch,
  dns: measureDns,
  health: measureHealth,
};

export async function benchServices(options: GroupOptions, only: readonly string[], print: Print): Promise<number> {
  const unknown = only.find((name) => !Object.hasOwn(GROUPS, name));
  if (unknown !== undefined) {
    print(`bench: services has no group ${unknown}; choose from ${Object.keys(GROUPS).join(', ')}`);
    return 2;
  }
  const figures: Figure[] = [];
  for (const [name, measure] of Object.entries(GROUPS))
    if (only.length === 0 || only.includes(name)) figures.push(...(await measure(options, print)));
  print(`\n${table(figures)}`);
  return figures.length === 0 ? 2 : 0;
}
