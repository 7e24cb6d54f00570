/** The state of a set of cells, as the control plane stores it and as routers save it on disk. */
import { EngineError } from '@quorate/engines';
import { checkAbove, checkKnown, invalid, type Names, shown } from '@quorate/engines/internal';
import { CellTable, type MigrationSnapshot } from '@quorate/patterns/cells';
import { parseAuthority } from '../../registry/service-name.ts';

/** How routers reach a cell. Set either `addresses` or `service`. */
export interface CellDeclaration {
  /** The `host:port` of each of the cell's processes, or of its load balancer. */
  readonly addresses?: readonly string[] | undefined;
  /** The name under which the cell's processes register for service discovery. */
  readonly service?: string | undefined;
  /** The cell's share of the buckets, relative to the other cells. Default 1. */
  readonly weight?: number | undefined;
}

/** A cell as it is stored. */
export interface DeclaredCell extends CellDeclaration {
  readonly name: string;
  readonly weight: number;
  /** True once `drain` has started. The cell then receives no tenants until it is added again. */
  readonly isDraining: boolean;
}

export interface Layout {
  readonly cells: readonly DeclaredCell[];
  /** The routing table and the unfinished moves. */
  readonly migration: MigrationSnapshot;
  /** Identifies the last mover. An earlier one can no longer change `migration`. */
  readonly mover: string;
  /** Only in a router's file, where addresses replace services: the service of each such cell. */
  readonly services?: readonly (readonly [cell: string, service: string])[];
}

export const DEFAULT_SET = 'default';
export const BUCKETS_MAX = 4096;
export const CELLS_MAX = 256;
export const ADDRESSES_MAX = 64;
const VERSION = 1;
export const DECLARATION: Names<CellDeclaration> = { addresses: true, service: true, weight: true };

/** Checks the name of a cell or of a set of cells, which appears in headers, keys and metric labels. */
export function checkLabel(what: string, name: string): string {
  if (typeof name === 'string' && /^[a-z\d][\w.-]{0,62}$/i.test(name)) return name;
  throw invalid(`${what} must be 1 to 63 letters, digits, dots, hyphens or underscores, not ${shown(name)}`);
}

export function declaredCell(name: string, declaration: CellDeclaration): DeclaredCell {
  checkLabel('the name of a cell', name);
  checkKnown(`cell ${name}`, declaration, DECLARATION);
  const { addresses, service, weight = 1 } = declaration ?? {};
  checkAbove('weight', weight, 0);
  if ((addresses === undefined) === (service === undefined))
    throw invalid(`cell ${name} needs either addresses or a service`);
  if (service !== undefined) return { name, service: checkLabel('service', service), weight, isDraining: false };
  if (!Array.isArray(addresses) || addresses.length < 1 || addresses.length > ADDRESSES_MAX)
    throw invalid(`the addresses of cell ${name} must be an array of 1 to ${ADDRESSES_MAX} strings`);
  for (const address of addresses) parseAuthority('the address of a cell', address);
  return { name, addresses: [...addresses], weight, isDraining: false };
}

export function cellNamed({ cells }: Layout, name: string): DeclaredCell {
  const cell = cells.find((each) => each.name === name);
  if (cell !== undefined) return cell;
  throw invalid(`there is no cell ${shown(name)}: the cells are ${cells.map((each) => each.name).join(', ')}`);
}

export const encodeLayout = (layout: Layout): Uint8Array =>
  new TextEncoder().encode(JSON.stringify({ version: VERSION, ...layout }));

/** Throws `refused` if the bytes are damaged or come from a later release. */
export function decodeLayout(bytes: Uint8Array): Layout {
  try {
    const { version, cells, migration, mover, services } = JSON.parse(new TextDecoder().decode(bytes));
    if (version !== VERSION) throw new Error(`its version is ${shown(version)}, and this release reads ${VERSION}`);
    const layout: Layout = { cells, migration, mover, ...(Array.isArray(services) && { services }) };
    for (const { name, isDraining: _, ...declaration } of layout.cells) declaredCell(name, declaration);
    for (const cell of CellTable.restore(layout.migration.table).cells) cellNamed(layout, cell);
    if (!Array.isArray(layout.migration.moves)) throw new Error('it has no list of moves');
    return layout;
  } catch (cause) {
    throw new EngineError('refused', `cannot read the cell table: ${(cause as Error).message}`, { cause });
  }
}
