/** The client addresses of the default three-node cluster of `quorate dev`. */
export const LOCAL_ENDPOINTS: string = '127.0.0.1:7410,127.0.0.1:7420,127.0.0.1:7430';
