import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/** The second click of a double click may land on a button that has appeared since the first. */
export const isRepeatedClick = ({ detail }: MouseEvent): boolean => detail > 1;

interface Props {
  readonly title: string;
  readonly class?: string;
  /** Whether Escape leaves it open. */
  readonly isLocked?: boolean;
  readonly children: ComponentChildren;
  onClose(): void;
}

/** A dialog that is open for as long as it is rendered. */
export function Modal({ title, class: name, isLocked = false, children, onClose }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current!;
    element.showModal();
    // Closing returns the focus to the button that opened it.
    return () => element.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      class={name}
      aria-labelledby="question"
      {...{ closedby: isLocked ? 'none' : 'closerequest' }}
      onCancel={(event) => (isLocked ? event.preventDefault() : onClose())}
    >
      <p id="question">{title}</p>
      {children}
    </dialog>
  );
}
