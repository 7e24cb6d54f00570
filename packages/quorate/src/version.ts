/** The version of Quorate. It is a constant rather than read from package.json, so that it also works in a bundle. */
export const version: string = '0.1.0';
