/** Whose commands these are. Clients ask for it to know what they may use. */
export const VERSION = '7.2.0';
/** A byte for each part. */
export const VERSION_NUMBER = 0x07_02_00;
