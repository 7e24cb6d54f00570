import type { Signal } from '@preact/signals';
import { useRef } from 'preact/hooks';

/** What was shown when a question was asked. The view goes on following the key, but a yes is meant for that. */
export function useSeen<T>(shown: T, isAsked: Signal<boolean>): { current: T } {
  const seen = useRef(shown);
  if (!isAsked.value) seen.current = shown;
  return seen;
}
