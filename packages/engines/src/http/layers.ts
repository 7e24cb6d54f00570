/** The middleware may stand before all of an application, and again before a part of it. */
import { warnOnce } from './warn-once.ts';

const OF_A_CLAIM = ['ttlMs', 'keepMs', 'answerMaxBytes', 'keepsAll'] as const;

/** One `idempotency`, and the name under which it claims a request. */
export interface Layer {
  readonly shared: object;
  readonly name: string;
  readonly hasSender: boolean;
  readonly options: { readonly [Name in (typeof OF_A_CLAIM)[number]]?: unknown } & {
    readonly sender?: object | undefined;
  };
}

const layers = new WeakMap<object, readonly Layer[]>();

/** Those that have claimed it, the outermost first. */
export const layersOf = (exchange: object): readonly Layer[] => layers.get(exchange) ?? [];

export function addLayer(exchange: object, layer: Layer): void {
  layers.set(exchange, [...layersOf(exchange), layer]);
}

export const isSame = (outer: Layer, inner: Layer): boolean =>
  outer.shared === inner.shared && outer.name === inner.name;

export function warnOfNesting(outer: Layer, inner: Layer): void {
  const { options } = inner;
  const advice = 'leave this route out of the first';
  if (isSame(outer, inner)) {
    const said = OF_A_CLAIM.filter((name) => options[name] !== undefined);
    const unused = said.filter((name) => options[name] !== (outer.options[name] ?? false)).join(', ');
    if (unused !== '') warnOnce(options, `${unused}: not used, since another idempotency stands before: ${advice}`);
  } else if (options.sender !== undefined && inner.hasSender && !outer.hasSender)
    warnOnce(
      options.sender,
      `an idempotency without sender stands before one with it, and gives one sender the answers of another: ${advice}`,
    );
}

export function warnOfOwnClaim({ shared }: Layer): void {
  warnOnce(
    shared,
    'the second idempotency of a request finds its key in progress: where both use one server, give them one object of the engine, or each request gets 409',
  );
}
