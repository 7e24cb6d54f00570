/** The Redis version that the gateway reports. Clients use it to detect features. */
export const VERSION = '7.2.0';
/** The same version with one byte per component. */
export const VERSION_NUMBER = 0x07_02_00;
