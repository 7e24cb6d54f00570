/** The cryptography that authentication needs. Simulations use a cheap implementation. */
export interface Passwords {
  /** Hashes a password for storage. Deliberately slow. */
  hash(password: string): Promise<string>;
  matches(password: string, hash: string): Promise<boolean>;
  /** Computes a message authentication code for `text`. Must be fast. */
  sign(secret: string, text: string): string;
  /** Generates a random secret. */
  secret(): string;
}
