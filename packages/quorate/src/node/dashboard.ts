import type { LiveDashboard, LiveOptions, SiteFile } from '@quorate/dashboard/cluster-api';
import type { NodeEnv } from '@quorate/env/node';
import { CLUSTER_BACKUP, withFooter } from './snapshot-file.ts';

interface Site {
  readonly NodeDashboard: new () => LiveDashboard;
  siteFiles(): Promise<ReadonlyMap<string, SiteFile>>;
}

let load: (() => Promise<Site>) | undefined;

/**
 * Registers the loader of the dashboard's files. Importing it here would pull its dependencies into every bundle that
 * contains a node, and split that bundle into several files.
 */
export function pagesFrom(site: () => Promise<Site>): void {
  load = site;
}

/**
 * Returns the gateway options for the dashboard. Its files are read on first request, so a node can run without them.
 */
export function livePages(
  env: NodeEnv,
  data: NonNullable<LiveOptions['data']>,
  ranges: LiveOptions['ranges'],
): LiveOptions {
  return {
    env,
    data,
    ranges,
    async file(name) {
      try {
        if (load === undefined) throw new Error('this program was bundled');
        return (await (await load()).siteFiles()).get(name);
      } catch (cause) {
        if (Object(cause).code === 'not-built') throw cause;
        const advice = 'if the program is bundled, mark quorate as external, or open the dashboard of another node';
        throw new Error(`the dashboard's files were not found: ${advice}`, { cause });
      }
    },
    ...(load && { dashboard: async () => new (await load!()).NodeDashboard() }),
    copyToFile: withFooter,
    backupToFile: (chunks) => withFooter(chunks, CLUSTER_BACKUP),
  };
}
