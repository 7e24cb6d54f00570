import { callListener } from '@quorate/patterns/base';

/**
 * A listener for events such as a retry or an opening circuit. If it throws, the call continues and the error becomes
 * a warning of the process.
 */
export type OnEvent<E> = (event: E) => void;

/** Wraps a listener in the channel interface that policies publish to. Returns undefined if there is no listener. */
export function channelOf<E>(
  onEvent: OnEvent<E> | undefined,
): { readonly hasSubscribers: true; publish(event: E): void } | undefined {
  if (onEvent === undefined) return undefined;
  return {
    hasSubscribers: true,
    publish: (event) => callListener(() => onEvent(event)),
  };
}
