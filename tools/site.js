// SPDX-License-Identifier: Apache-2.0
// Rewrites each query on its way to the search worker, because the theme has no settings for these two problems:
// - A leading hyphen means "without this word", so an option such as --undo finds nothing.
// - Every word is a prefix, so "ip" also finds IPVS and iptables. A word with a weight, such as ip^1, must match exactly.
function rewriteQuery(query) {
    return query.replaceAll("-", " ").replace(/(^|\s)\w{1,2}(?=\s|$)/g, "$&^1");
}

const postToWorker = Worker.prototype.postMessage;
Worker.prototype.postMessage = function (message, ...rest) {
    const isQuery = typeof message?.data === "string";
    postToWorker.call(this, isQuery ? { ...message, data: rewriteQuery(message.data) } : message, ...rest);
};
