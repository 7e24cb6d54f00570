import type { Signal } from '@preact/signals';
import { useRef } from 'preact/hooks';

/**
 * Freezes `shown` while a confirmation is open, so that the user confirms the version they saw, even if polling finds a
 * newer one.
 */
export function useSeen<T>(shown: T, isConfirming: Signal<boolean>): { current: T } {
  const seen = useRef(shown);
  if (!isConfirming.value) seen.current = shown;
  return seen;
}
