/** Uses the dashboard's server as its page does. */
import type { Action, Params, Table, Value, View } from '@quorate/dashboard/internal';
import { dashboard } from 'quorate/dashboard';
import type { Coordinator } from 'quorate/engines';

export interface Outcome {
  readonly status: number;
  readonly message: string;
  readonly params?: Params;
  readonly facts?: Action['facts'];
  /** The field whose input is invalid. */
  readonly field?: string;
}

/** Returns what a value reads like. */
export function textOf(value: Value): string {
  if (value === null || typeof value === 'string') return value ?? '';
  if (value.kind === 'group') return value.values.map(textOf).join(' ');
  if (value.kind === 'count') return `${value.count}${value.isCapped ? '+' : ''}`;
  if (value.kind === 'time') return new Date(value.atMs).toISOString();
  return 'text' in value ? value.text : '';
}

export const linesOf = ({ rows }: Table): string[] => rows.map(({ cells }) => cells.map(textOf).join(' | '));

export class Operator {
  readonly #handler: (request: Request) => Promise<Response>;

  constructor(shared: Coordinator) {
    this.#handler = dashboard(shared, { authorize: () => true });
  }

  async send(query: Params, body?: Params): Promise<{ readonly status: number } & Record<string, unknown>> {
    const response = await this.#handler(
      new Request(`http://shop.test/?${new URLSearchParams(query)}`, {
        headers: { 'x-quorate-dashboard': '1' },
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      }),
    );
    return { ...((await response.json()) as object), status: response.status };
  }

  /** Opens a view by its section and parameters. A link's `to` can be spread into them. */
  async open(section: string, params: Params = {}): Promise<Screen> {
    const query = { section, ...params };
    const view = await this.send({ ...query, api: 'view' });
    if (view.status !== 200) throw new Error(`${view.status}: ${view['message']}`);
    return new Screen(this, query, view as unknown as View);
  }

  /** The rows of the overview's problems that mention a name. */
  async problems(name: string): Promise<string[]> {
    const overview = await this.open('overview');
    // On a busy machine, the page responds before all checks have finished.
    if (overview.text.includes('no response yet')) return this.problems(name);
    const hasProblems = overview.tables.some(({ title }) => title === 'Problems');
    return (hasProblems ? await overview.allLines('Problems') : []).filter((line) => line.startsWith(name));
  }
}

/** A view as it was when it was opened. Its buttons keep what it showed, like those of a stale tab. */
export class Screen {
  readonly view: View;
  readonly #operator: Operator;
  readonly #query: Params;

  constructor(operator: Operator, query: Params, view: View) {
    this.#operator = operator;
    this.#query = query;
    this.view = view;
  }

  get text(): string {
    return JSON.stringify(this.view);
  }

  get tables(): Table[] {
    return this.view.blocks.filter((block) => block.kind === 'table');
  }

  /** By default the first table, apart from that of the errors, which appears once they have been reported. */
  table(title: string | RegExp = /^(?!Errors)/): Table {
    const table = this.tables.find((each) => each.title.match(title));
    if (table === undefined) throw new Error(`no table ${title} among ${this.tables.map((each) => each.title)}`);
    return table;
  }

  lines(title?: string | RegExp): string[] {
    return linesOf(this.table(title));
  }

  /** The value of a fact or a tile. */
  fact(label: string): string | undefined {
    const facts = this.view.blocks.flatMap((block): (readonly [string, Value])[] => {
      if (block.kind === 'facts') return [...block.facts];
      return block.kind === 'stats' ? block.stats.map((stat) => [stat.label, stat.value]) : [];
    });
    const fact = facts.find(([name]) => name === label);
    return fact && textOf(fact[1]);
  }

  /** Opens the first link of a row on this page or one that follows. */
  async follow(row: string, title?: string | RegExp): Promise<Screen> {
    const table = this.table(title);
    const at = linesOf(table).findIndex((line) => line.includes(row));
    if (at < 0 && table.next !== undefined) return (await this.turn('next', title)).follow(row, title);
    const { cells } = table.rows[at]!;
    const values = cells.flatMap((cell) => (typeof cell === 'object' && cell?.kind === 'group' ? cell.values : cell));
    const link = values.find((value) => typeof value === 'object' && value?.kind === 'link')!;
    return this.#operator.open(this.#query['section']!, link.to);
  }

  turn(direction: 'next' | 'previous', title?: string | RegExp): Promise<Screen> {
    const table = this.table(title);
    return this.#operator.open(this.#query['section']!, { ...this.#query, [table.pageParam!]: table[direction]! });
  }

  /** The rows of a table on this page and all that follow. */
  async allLines(title?: string | RegExp): Promise<string[]> {
    const rest = this.table(title).next === undefined ? [] : await (await this.turn('next', title)).allLines(title);
    return [...this.lines(title), ...rest];
  }

  async fullText(digest: string): Promise<unknown> {
    return (await this.#operator.send({ ...this.#query, api: 'value', digest }))['text'];
  }

  /** Finds a button of the view or of a table, or of the row that contains `row`. */
  button(label: string, row?: string): Button {
    const actions =
      row === undefined
        ? [this.view, ...this.tables].flatMap(({ actions = [] }) => actions)
        : this.tables.flatMap((table) =>
            table.rows.flatMap(({ actions = [] }, at) => (linesOf(table)[at]!.includes(row) ? actions : [])),
          );
    return this.#button(actions, label, {});
  }

  /** Checks all rows of the first table that has checkboxes. */
  selection(label: string): Button {
    const { rows, selectionActions } = this.tables.find((table) => table.selectionActions !== undefined)!;
    return this.#button(selectionActions!, label, { rows: JSON.stringify(rows.map(({ id, seen }) => ({ id, seen }))) });
  }

  #button(actions: readonly Action[], label: string, rows: Params): Button {
    const action = actions.find((each) => each.label === label);
    if (action === undefined) throw new Error(`no button ${label} among ${actions.map((each) => each.label)}`);
    const post = async (api: string, input: Params): Promise<Outcome> => {
      const fields = Object.fromEntries((action.fields ?? []).map(({ name, value = '' }) => [name, value]));
      const query = { api, section: this.#query['section']!, action: action.name };
      return (await this.#operator.send(query, {
        ...action.params,
        ...rows,
        ...fields,
        ...input,
      })) as unknown as Outcome;
    };
    return {
      action,
      preview: (input = {}) => post('preview', input),
      confirm: (input = {}) => post('action', input),
      async click(input = {}) {
        const preview = action.hasPreview === true ? await post('preview', input) : undefined;
        return preview !== undefined && preview.status !== 200
          ? preview
          : post('action', { ...input, ...preview?.params });
      },
    };
  }
}

export interface Button {
  readonly action: Action;
  preview(input?: Params): Promise<Outcome>;
  /** Sends the action without a new preview. */
  confirm(input?: Params): Promise<Outcome>;
  /** Previews the action if it has a preview, and confirms it. */
  click(input?: Params): Promise<Outcome>;
}
