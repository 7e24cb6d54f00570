/**
 * What each group of the services benchmark receives. A group whose peer is not installed says so and returns nothing.
 */
export interface GroupOptions {
  readonly runs: number;
  readonly short: boolean;
}

export type Print = (text: string) => void;
