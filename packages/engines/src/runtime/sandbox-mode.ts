/** How a sandbox changes the features of its instances. */
export interface SandboxMode {
  /** Whether workflows are replayed from the start after every record. */
  readonly repeats: boolean;
  /** Whether `box.result()` is skipping time. A wait for a result then outlasts its default limit. */
  readonly isSkipping: boolean;
}
