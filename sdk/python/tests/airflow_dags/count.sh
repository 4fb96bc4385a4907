echo counted {{ params.n }}
