import type { NodeEnv } from '@quorate/env/node';
import type { LiveOptions, SiteFile } from '@quorate/gateways/http';
import { withFooter } from '../commands/backup/snapshot-file.ts';

interface Site {
  siteFiles(): Promise<ReadonlyMap<string, SiteFile>>;
}

let load: (() => Promise<Site>) | undefined;

/** Says where the pages are. An import here would bring all that they are made of into every program that is bundled with a node, and break it into several files. */
export function pagesFrom(site: () => Promise<Site>): void {
  load = site;
}

/** What a node's pages are made of. It is read when somebody opens one: a node does without. */
export function livePages(env: NodeEnv, data: NonNullable<LiveOptions['data']>): LiveOptions {
  return {
    env,
    data,
    async file(name) {
      try {
        if (load === undefined) throw new Error('this program was bundled');
        return (await (await load()).siteFiles()).get(name);
      } catch (cause) {
        const advice = 'where it was bundled, leave the package out of the bundle, or open the page of another node';
        throw new Error(`its files are not beside this program: ${advice}`, { cause });
      }
    },
    copyToFile: withFooter,
  };
}
