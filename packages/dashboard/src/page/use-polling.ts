/** The latest result of a polled request. */
import { type Signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';

/** After a slow response, polling rests this many times as long, so that it does not keep a struggling server busy. */
const REST_FACTOR = 3;

export interface Polled<T> {
  /** The last successful response. It is kept when a later request fails. */
  readonly value: T | undefined;
  readonly problem: string | undefined;
}

/**
 * Calls `read` immediately and then every `everyMs`, while the component is mounted and the tab is visible.
 *
 * The result is cleared when `subject` changes. A change of `request` keeps it until the next response. Both poll
 * immediately, as does the returned `refresh`.
 */
export function usePolling<T>(
  subject: string,
  everyMs: number | ((last: T | undefined) => number),
  read: () => Promise<T>,
  request?: string,
): { readonly shown: Signal<Polled<T>>; readonly refresh: () => void } {
  const shown = useSignal<Polled<T>>({ value: undefined, problem: undefined });
  const wanted = useSignal(0);
  const round = wanted.value;
  const last = useSignal(subject);
  useEffect(() => {
    if (last.peek() !== subject) shown.value = { value: undefined, problem: undefined };
    last.value = subject;
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const look = async (): Promise<void> => {
      let tookMs = 0;
      if (!document.hidden) {
        const startedAt = performance.now();
        const found = await read().then(
          (value) => ({ value, problem: undefined }),
          (error: Error) => ({ value: shown.peek().value, problem: error.message }),
        );
        if (isOver) return;
        shown.value = found;
        if (found.problem === undefined) tookMs = performance.now() - startedAt;
      }
      const pauseMs = typeof everyMs === 'number' ? everyMs : everyMs(shown.peek().value);
      timer = setTimeout(() => void look(), Math.max(pauseMs, REST_FACTOR * tookMs));
    };
    void look();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [subject, request, round]);
  const refresh = (): void => {
    wanted.value += 1;
  };
  return { shown, refresh };
}
