/** A history could not be parsed. The message omits the file name, which the caller can add. */
export class HistoryFormatError extends Error {
  override readonly name = 'HistoryFormatError';
  /** The 1-based line number, or 0 if the error concerns the whole file. */
  readonly line: number;
  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}
