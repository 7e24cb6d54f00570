/** What a script is made of. */
export type Expression =
  | { readonly kind: 'constant'; readonly value: string | number | boolean | undefined }
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'index'; readonly of: Expression; readonly at: Expression; readonly line: number }
  | Call
  /** In brackets, a call gives one value only. */
  | { readonly kind: 'first'; readonly of: Call }
  | { readonly kind: 'table'; readonly items: readonly Item[] }
  | { readonly kind: 'unary'; readonly operator: string; readonly operand: Expression; readonly line: number }
  | {
      readonly kind: 'binary';
      readonly operator: string;
      readonly left: Expression;
      readonly right: Expression;
      readonly line: number;
    };

/** Of what there is, like `redis.call`: scripts have no functions of their own. */
export interface Call {
  readonly kind: 'call';
  readonly name: string;
  readonly args: readonly Expression[];
  readonly line: number;
}

/** Without a key it comes after those before it. */
export interface Item {
  readonly key: Expression | undefined;
  readonly value: Expression;
}

export type Block = readonly Statement[];

export type Statement =
  | { readonly kind: 'local'; readonly names: readonly string[]; readonly values: readonly Expression[] }
  | { readonly kind: 'assign'; readonly targets: readonly Expression[]; readonly values: readonly Expression[] }
  | Call
  | { readonly kind: 'if'; readonly condition: Expression; readonly then: Block; readonly otherwise: Block }
  | { readonly kind: 'while'; readonly condition: Expression; readonly body: Block }
  | {
      readonly kind: 'count';
      readonly name: string;
      readonly range: readonly Expression[];
      readonly body: Block;
      readonly line: number;
    }
  | { readonly kind: 'each'; readonly names: readonly string[]; readonly of: Call; readonly body: Block }
  | { readonly kind: 'do'; readonly body: Block }
  | { readonly kind: 'return'; readonly values: readonly Expression[] }
  | { readonly kind: 'break' };
