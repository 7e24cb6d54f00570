/** The syntax tree of a script. */
export type Expression =
  | { readonly kind: 'constant'; readonly value: string | number | boolean | undefined }
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'index'; readonly object: Expression; readonly key: Expression; readonly line: number }
  | Call
  /** Parentheses truncate the results of a call to one value. */
  | { readonly kind: 'parenthesised'; readonly call: Call }
  | { readonly kind: 'table'; readonly items: readonly Item[]; readonly line: number }
  | { readonly kind: 'unary'; readonly operator: string; readonly operand: Expression; readonly line: number }
  | {
      readonly kind: 'binary';
      readonly operator: string;
      readonly left: Expression;
      readonly right: Expression;
      readonly line: number;
    };

/** A call of a built-in function such as `redis.call`. Scripts cannot define functions. */
export interface Call {
  readonly kind: 'call';
  readonly name: string;
  readonly args: readonly Expression[];
  readonly line: number;
}

/** An item of a table constructor. Without a key, it gets the next index. */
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
      readonly kind: 'numeric-for';
      readonly name: string;
      readonly range: readonly Expression[];
      readonly body: Block;
      readonly line: number;
    }
  | { readonly kind: 'generic-for'; readonly names: readonly string[]; readonly iterator: Call; readonly body: Block }
  | { readonly kind: 'do'; readonly body: Block }
  | { readonly kind: 'return'; readonly values: readonly Expression[] }
  | { readonly kind: 'break' };
