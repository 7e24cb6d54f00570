import { type CellMove, type CellSetStatus, listCells } from '@quorate/services/cells';
import { notFound, type Section } from '../section.ts';
import type { Block, Params, Table, Tone, View } from '../views.ts';
import { pageBy, pageOf } from './paging.ts';
import { findNames, merged } from './search.ts';
import { badge, count, group, link } from './values.ts';

const TITLE = 'Cells';

const STEPS: Readonly<Record<CellMove['step'], readonly [text: string, tone: Tone]>> = {
  waiting: ['Waiting', 'neutral'],
  copying: ['Copying', 'neutral'],
  fencing: ['Fencing: requests are held', 'warning'],
  'catching-up': ['Catching up: requests are held', 'warning'],
  'cutting-over': ['Cutting over: requests are held', 'warning'],
  redirecting: ['Redirecting', 'good'],
  cleaning: ['Deleting the old copy', 'good'],
  merging: ['Merging', 'good'],
  'rolling-back': ['Rolling back', 'bad'],
};

const INTERRUPTED: Block = {
  kind: 'notice',
  tone: 'bad',
  text: 'No process is working on the unfinished moves. Run quorate cells resume.',
};

/** There are no actions, because a move needs the application's hooks. */
export const cellsSection: Section = {
  id: 'cells',
  title: TITLE,
  async view(shared, params) {
    const [sets, name] = [await listCells(shared), params['set']];
    if (name === undefined)
      return sets.length === 1 ? setView(sets[0]!, params) : { title: TITLE, blocks: [setsTable(sets, params)] };
    const set = sets.find((each) => each.name === name);
    if (set === undefined) throw notFound(`There is no set of cells named ${name}.`);
    return { ...setView(set, params), title: name, trail: [link(TITLE, {})] };
  },
  searches: { covered: 'Part of the name of a set, a cell or a pinned tenant' },
  async find(shared, term) {
    const found = (await listCells(shared)).flatMap(({ name: set, cells, pins }) => [
      findNames([set], term, 'Set of cells', () => ({ set })),
      findNames(
        cells.map(({ name }) => name),
        term,
        'Cell',
        () => ({ set }),
      ),
      findNames(
        pins.map(({ tenant }) => tenant),
        term,
        'Pinned tenant',
        (search) => ({ set, search }),
      ),
    ]);
    return merged(...found);
  },
};

function setsTable(sets: readonly CellSetStatus[], params: Params): Table {
  const { items, footer } = pageOf(sets, params, ({ name }) => [name]);
  return {
    kind: 'table',
    title: 'Sets of cells',
    search: 'Search by name',
    columns: ['Set', 'Cells', 'Pinned tenants', 'Unfinished moves'],
    rows: items.map(({ name, cells, pins, moves, isInterrupted }) => ({
      id: name,
      cells: [
        link(name, { set: name }),
        count(cells.length),
        count(pins.length),
        isInterrupted ? group(count(moves.length), badge('Interrupted', 'bad')) : count(moves.length),
      ],
    })),
    empty: { title: 'No cells yet', hint: 'Cells appear here once their routing table has been created.' },
    ...footer,
  };
}

function setView(set: CellSetStatus, params: Params): View {
  const stats = [
    { label: 'Cells', value: count(set.cells.length) },
    { label: 'Buckets', value: count(set.buckets) },
    { label: 'Moves', value: count(set.moves.length, 'warning') },
    { label: 'Table epoch', value: count(set.epoch) },
  ];
  return {
    title: TITLE,
    blocks: [
      ...(set.isInterrupted ? [INTERRUPTED] : []),
      { kind: 'stats', stats },
      cellsTable(set),
      movesTable(set, params),
      pinsTable(set, params),
    ],
  };
}

const cellsTable = ({ cells, buckets }: CellSetStatus): Table => ({
  kind: 'table',
  title: 'All cells',
  columns: ['Cell', 'Served by', 'Weight', 'Buckets', 'Share of buckets', 'Pinned tenants'],
  rows: cells.map((cell) => ({
    id: cell.name,
    cells: [
      cell.isDraining ? group(cell.name, badge('Draining', 'warning')) : cell.name,
      cell.service === undefined ? { kind: 'code', text: cell.addresses?.join(', ') ?? '' } : `service ${cell.service}`,
      count(cell.weight),
      count(cell.buckets),
      `${Math.round((100 * cell.buckets) / buckets)}%`,
      count(cell.pinnedTenants),
    ],
  })),
  empty: { title: 'No cells' },
});

function movesTable({ moves }: CellSetStatus, params: Params): Table {
  const activeFirst = moves.toSorted((a, b) => Number(a.step === 'waiting') - Number(b.step === 'waiting'));
  const { items, footer } = pageBy('moves', activeFirst, params);
  return {
    kind: 'table',
    title: 'Unfinished moves',
    columns: ['Move', 'What', 'From', 'To', 'Step'],
    rows: items.map(({ id, tenant, bucket, from, to, step }) => ({
      id: String(id),
      cells: [
        String(id),
        tenant === undefined ? `bucket ${bucket}` : `tenant ${tenant}`,
        from,
        to,
        badge(...STEPS[step]),
      ],
    })),
    ...footer,
    empty: { title: 'Nothing is moving' },
  };
}

function pinsTable({ pins }: CellSetStatus, params: Params): Table {
  const { items, footer } = pageOf(pins, params, ({ tenant, cell }) => [tenant, cell]);
  return {
    kind: 'table',
    title: 'Pinned tenants',
    search: 'Search by tenant or cell',
    columns: ['Tenant', 'Cell'],
    rows: items.map(({ tenant, cell }) => ({ id: tenant, cells: [tenant, cell] })),
    empty: { title: 'No pinned tenants', hint: 'Every tenant is in the cell that owns its bucket.' },
    ...footer,
  };
}
