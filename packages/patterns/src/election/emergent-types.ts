import type { SafeLeadership } from './leadership.ts';

/** A membership view, oldest member first. Views are ordered by generation, then by version. */
export interface MemberView {
  /** The generation of the leader that published this view, or 0 for the founding view. */
  readonly generation: number;
  readonly version: number;
  readonly members: readonly string[];
}

export type EmergentMessage =
  | {
      readonly kind: 'claim';
      readonly generation: number;
      readonly viewGeneration: number;
      readonly viewVersion: number;
    }
  | { readonly kind: 'grant'; readonly generation: number }
  /** The sender has promised a higher generation, or has a newer view. */
  | { readonly kind: 'refused'; readonly generation: number; readonly view: MemberView }
  /** `asked` checks whether the presumed leader still leads. If not, it responds with `resigned`. */
  | { readonly kind: 'asked' | 'resigned' }
  /**
   * The sender has not heard from a leader for a long time. It asks for the current view, and to rejoin if it was
   * removed.
   */
  | { readonly kind: 'lost' }
  | { readonly kind: 'view'; readonly view: MemberView }
  | { readonly kind: 'accepted'; readonly generation: number; readonly version: number };

export type EmergentLeaderInput =
  /** A report from the failure detector. Initially no member is suspected. */
  | { readonly kind: 'suspect' | 'trust'; readonly member: string }
  /** A process asks to join, and the leader adds it as the youngest member. Its name must never have been used. */
  | { readonly kind: 'join'; readonly member: string }
  | { readonly kind: 'message'; readonly from: string; readonly message: EmergentMessage }
  | { readonly kind: 'tick' };

export type EmergentLeaderEffect =
  | { readonly kind: 'send'; readonly to: string; readonly message: EmergentMessage }
  | { readonly kind: 'leader'; readonly leadership: SafeLeadership }
  | { readonly kind: 'lost'; readonly leadership: SafeLeadership };
