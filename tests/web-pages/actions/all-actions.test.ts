/**
 * Performs every action that a section declares, in each of its forms, and compares what the store holds afterwards
 * with what the dialog has said.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type Action, type ActionForm, allSections, type Params, type Table } from '@quorate/dashboard/internal';
import { type Browser, chromium, type Locator, type Page } from 'playwright-core';
import { type DashboardHandler, dashboard } from 'quorate/dashboard';
import type { Coordinator } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { path } from '../browser.fixture.ts';
import { Operator, type Screen } from '../features/operator.fixture.ts';
import { SCENARIOS, type Setup, SOON } from './scenarios.fixture.ts';

const ACTIONS = allSections().flatMap(({ id: section, actions = {} }) =>
  Object.entries(actions).map(([name, { forms = ['one'] as const, preview }]) => ({
    section,
    name,
    forms,
    hasPreview: preview !== undefined,
    title: `${section} ${name}`,
  })),
);
type Declared = (typeof ACTIONS)[number];

/** A button for one item is in its row or on its page. */
type Place = 'row' | 'page' | 'selection' | 'list';
const PLACES: Readonly<Record<ActionForm, readonly Place[]>> = {
  one: ['row', 'page'],
  selection: ['selection'],
  list: ['list'],
};

interface Found {
  readonly button: Action;
  readonly table?: Table;
  /** The ids of the items that a click must change. */
  readonly targets: readonly string[];
}

function find({ view, tables }: Screen, name: string, place: Place, { item }: Setup): Found | undefined {
  const named = (actions: readonly Action[] = []): Action | undefined => actions.find((each) => each.name === name);
  const inView = place === 'page' ? named(view.actions) : undefined;
  if (place === 'page') return inView && { button: inView, targets: [item] };
  for (const table of tables) {
    const ids = table.rows.map(({ id }) => id);
    const { actions, targets } = {
      row: { actions: table.rows.find(({ id }) => id === item)?.actions, targets: [item] },
      selection: { actions: table.selectionActions, targets: [ids[1]!, ids[3]!] },
      list: { actions: table.actions, targets: ids },
    }[place];
    const button = named(actions);
    if (button !== undefined) return { button, table, targets };
  }
  return undefined;
}

async function prepare({ title }: Declared): Promise<{ readonly shared: Coordinator; readonly setup: Setup }> {
  const shared = memory({ onWarning: () => {}, handleSignals: false });
  onTestFinished(() => shared.close({ timeoutMs: 0 }));
  const setup = await SCENARIOS[title]!(shared);
  expect(await setup.changed(), 'before the action').toEqual([]);
  return { shared: setup.shared ?? shared, setup };
}

/** The store must show the effect on the targets and on nothing else, and the preview must have said so. */
async function expectOutcome(setup: Setup, targets: readonly string[], preview: string | undefined): Promise<void> {
  await expect.poll(async () => (await setup.changed()).toSorted(), SOON).toEqual(targets.toSorted());
  if (preview === undefined) return;
  if (setup.promise === undefined) expect(Number(/\d+/.exec(preview)), preview).toBe(targets.length);
  else expect(preview).toContain(setup.promise);
}

test('every action has a scenario, and every scenario has an action', () => {
  expect(Object.keys(SCENARIOS).sort()).toEqual(ACTIONS.map(({ title }) => title).sort());
});

test.each(ACTIONS.filter(({ forms }) => forms.includes('list')))('$title keeps to each filter', async (action) => {
  const { section, name } = action;
  const open = async (filterOf: (setup: Setup) => Params) => {
    const { shared, setup } = await prepare(action);
    const screen = await new Operator(shared).open(section, { ...setup.list, ...filterOf(setup) });
    return { setup, found: find(screen, name, 'list', setup), screen };
  };
  const { setup: first, found: whole } = await open(() => ({}));
  const { filters = [], search } = whole!.table!;
  const names = [...filters.map((filter) => filter.name), ...(search ? ['search'] : [])];
  for (const filter of first.filters?.['error'] ? [...names, 'error'] : names) {
    const { setup, found, screen } = await open(({ filters }) => ({ [filter]: filters?.[filter] ?? '1' }));
    // A list may leave out the action beside a filter. Work that has not finished matches no finish time.
    const isUnfinished = setup.list?.['state'] === 'waiting' && filter.startsWith('finished');
    if (found === undefined && (setup.filters === undefined || isUnfinished)) continue;
    expect(found?.targets.length, filter).toBeGreaterThan(1);
    expect(found!.targets.length, filter).toBeLessThan(whole!.targets.length);
    const button = screen.button(found!.button.label);
    const preview = await button.preview(setup.input);
    expect(await button.confirm({ ...setup.input, ...preview.params }), filter).toMatchObject({ status: 200 });
    await expectOutcome(setup, found!.targets, preview.message);
  }
});

describe.skipIf(path === undefined)('in a browser', () => {
  let handler: DashboardHandler;
  let server: Server;
  let browser: Browser;
  let page: Page;
  const errors: Error[] = [];

  beforeAll(async () => {
    server = createServer((request, response) => handler(request, response));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
    const baseURL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    page = await browser.newPage({ baseURL, reducedMotion: 'reduce' });
    page.setDefaultTimeout(30_000);
    page.on('pageerror', (error) => errors.push(error));
  });
  afterAll(async () => {
    await browser?.close();
    server?.close();
  });

  let visits = 0;
  async function open(shared: Coordinator, section: string, params: Params): Promise<void> {
    handler = dashboard(shared, { authorize: () => true });
    // Changing the fragment is quicker than loading the page, and the search section shows nothing without a term.
    await page.goto('/#search');
    await page.getByRole('heading', { name: 'Search' }).waitFor();
    await page.goto(`/#${section}?${new URLSearchParams({ ...params, visit: String(visits++) })}`);
    await page.locator('main[aria-busy="false"] .actions button').first().waitFor();
  }

  async function click(place: Place, { button: { label }, table, targets }: Found): Promise<void> {
    const region = page.getByRole('region', { name: table?.title ?? '', exact: true });
    const rowOf = (id: string): Locator =>
      region.locator('tbody tr').nth(table!.rows.findIndex((row) => row.id === id));
    if (place === 'selection') for (const id of targets) await rowOf(id).getByRole('checkbox').check();
    const within = place === 'row' ? rowOf(targets[0]!) : page.locator(place === 'page' ? '.heading' : '.toolbar');
    const name = place === 'selection' ? `${label} (${targets.length})` : label;
    await within.getByRole('button', { name, exact: true }).click();
  }

  /** Fills in the dialog and confirms it. Returns its preview. */
  async function confirm({ fields = [], hasPreview }: Action, input: Params = {}): Promise<string | undefined> {
    const dialog = page.getByRole('dialog');
    for (const [name, value] of Object.entries(input)) {
      const field = dialog.locator(`[name="${name}"]`);
      await (fields.find((each) => each.name === name)?.options ? field.selectOption(value) : field.fill(value));
    }
    const notice = dialog.locator('.notice').first();
    const preview = hasPreview ? ((await notice.textContent()) ?? '') : undefined;
    if (hasPreview) expect(await notice.getAttribute('class'), preview).not.toContain('bad');
    await dialog.locator('[type="submit"]').click();
    return preview;
  }

  const cases = ACTIONS.flatMap((action) => action.forms.map((form) => ({ ...action, form })));
  test.each(cases)('$title does what it says, in the form $form', async (action) => {
    const buttons: Action[] = [];
    for (const place of PLACES[action.form]) {
      const { shared, setup } = await prepare(action);
      const params = place === 'page' ? setup.page : setup.list;
      const screen = params && (await new Operator(shared).open(action.section, params));
      const found = screen && find(screen, action.name, place, setup);
      if (found === undefined) continue;
      const { button } = found;
      buttons.push(button);
      expect(button.hasPreview === true, 'the button asks for the preview').toBe(action.hasPreview);
      await open(shared, action.section, params!);
      await click(place, found);
      const preview = button.confirm === undefined ? undefined : await confirm(button, setup.input);
      const outcome = page.locator('.toast .good, .notice.bad:is(.toast *, dialog *)');
      expect(await outcome.getAttribute('class'), (await outcome.textContent())!).toContain('good');
      await expectOutcome(setup, found.targets, preview);
    }
    expect(buttons, 'the buttons of this form').not.toEqual([]);
    expect(errors.splice(0)).toEqual([]);
  });
});
