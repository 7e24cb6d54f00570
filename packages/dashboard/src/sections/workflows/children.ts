/** The descendants of a run, as a tree. */
import type { WorkflowRunInfo } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Block, Params, Row } from '../../views.ts';
import { pageBy } from '../paging.ts';
import { counted, elapsed, errorExcerpt, jsonExcerpt, link } from '../values.ts';
import { STATES } from './states.ts';

/** Each run in the tree costs a read of its journal. Beyond this many, a run links to its children instead. */
const READS_MAX = 50;

interface Child {
  readonly name: string;
  readonly workflow: string;
  readonly id: string;
}

function childrenOf({ steps }: WorkflowRunInfo): Child[] {
  // A redrive records a child again.
  const children = steps.flatMap(({ name, child }) => (child === undefined ? [] : [{ name, ...child }]));
  return [...new Map(children.map((child) => [`${child.workflow} ${child.id}`, child])).values()];
}

export async function childrenBlocks({ admin }: Shared, run: WorkflowRunInfo, params: Params): Promise<Block[]> {
  const { items, footer } = pageBy('children', childrenOf(run), params);
  if (items.length === 0) return [];
  const rows: Row[] = [];
  let readsLeft = READS_MAX - items.length;
  const add = async ({ name, workflow, id }: Child, depth: number): Promise<void> => {
    const child = await admin.workflow(workflow).get(id);
    const to = { workflow, run: id };
    const outcome = errorExcerpt(child?.error) ?? jsonExcerpt(child?.result ?? child?.progress);
    const state = child === undefined ? 'No longer kept' : STATES[child.state];
    rows.push({
      id: `${workflow} ${id}`,
      depth,
      cells: [link(name, to), workflow, state, elapsed(child?.startedAt, child?.finishedAt), outcome],
    });
    const below = child === undefined ? [] : childrenOf(child);
    if (below.length > readsLeft) {
      const more = link(counted(below.length, 'child run'), to);
      rows.push({ id: `below ${workflow} ${id}`, depth: depth + 1, cells: [more, null, null, null, null] });
      return;
    }
    readsLeft -= below.length;
    for (const each of below) await add(each, depth + 1);
  };
  for (const child of items) await add(child, 0);
  const columns = ['Run', 'Workflow', 'State', 'Duration', 'Outcome or progress'];
  return [{ kind: 'table', title: 'Children', columns, rows, empty: { title: 'No children' }, ...footer }];
}
