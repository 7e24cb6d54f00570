/** Where the three nodes of `quorate dev` listen. */
export const LOCAL_ENDPOINTS: string = '127.0.0.1:7410,127.0.0.1:7420,127.0.0.1:7430';
