/** What the signatures of the client's public methods share. */
import { guardClass, refusingWith, type Signatures, type SignatureTable } from '@quorate/patterns/base';
import { invalidArgument } from './arguments.ts';

export const SIGNAL = { signal: true } as const;
export const CALL = { signal: true, timeoutMs: true } as const;
export const READ = { signal: true, timeoutMs: true, serializable: true } as const;
export const ACQUIRE = { ttlSeconds: true, lease: true, signal: true } as const;

const refuse = refusingWith((method, objection) => invalidArgument(`${method}: ${objection}`));

/** Makes the methods of a class check their arguments. Call it in a static block. */
export function checkCalls<T extends object>(
  owner: { readonly prototype: T },
  signatures: NoInfer<Signatures<T>>,
): void {
  guardClass(owner, signatures as SignatureTable, refuse, { allowsNull: true });
}
