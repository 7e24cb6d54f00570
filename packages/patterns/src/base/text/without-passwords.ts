/** Redacts the passwords of URLs (`//user:password@host`) in text that is quoted in a message. */
export function withoutPasswords(text: string): string {
  return text.replace(/([^\s/:@"',]+):[^\s/@"']+@/g, '$1:…@');
}
