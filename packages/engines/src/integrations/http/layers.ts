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
  const advice = 'exclude this route from the outer middleware';
  if (isSame(outer, inner)) {
    const said = OF_A_CLAIM.filter((name) => options[name] !== undefined);
    const unused = said.filter((name) => options[name] !== (outer.options[name] ?? false)).join(', ');
    if (unused !== '')
      warnOnce(options, `${unused}: ignored, because another idempotency middleware runs first: ${advice}`);
  } else if (options.sender !== undefined && inner.hasSender && !outer.hasSender)
    warnOnce(
      options.sender,
      `an idempotency middleware without sender runs before one with sender, so keys are not scoped per sender: ${advice}`,
    );
}

export function warnOfOwnClaim({ shared }: Layer): void {
  warnOnce(
    shared,
    'two idempotency middlewares claim the same key on one server, so every request gets 409: pass the same coordinator to both',
  );
}
